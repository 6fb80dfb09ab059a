/**
 * Detects a twin: a second elector with the same id or address. It is only reported to operators.
 */
import type { Leader } from '@herald/core';
import { pace } from '../config.ts';
import type { Profile } from './candidate.ts';
import type { CandidateKey } from './election-cache.ts';

export class TwinDetector {
  /**
   * Another candidate's key that has this elector's id or address, and the time since which such a
   * key has existed.
   */
  #suspect: { readonly key: CandidateKey; readonly sinceMs: number } | undefined;

  update(
    candidates: readonly CandidateKey[],
    { electorAddress, id }: Pick<Profile, 'electorAddress' | 'id'>,
    ownLeaseId: bigint | undefined,
    nowMs: number,
  ): void {
    const key = candidates.find(
      ({ proposal: { leader }, leaseId }) =>
        leaseId !== ownLeaseId && (leader.id === id || leader.electorAddress === electorAddress),
    );
    this.#suspect = key && { key, sinceMs: this.#suspect?.sinceMs ?? nowMs };
  }

  /**
   * A key that this elector left behind when it was killed expires with its lease, so it does not
   * count.
   *
   * @param grantedTtlMs etcd may have granted both electors a longer TTL than they asked for.
   */
  find(nowMs: number, grantedTtlMs = 0): Leader | undefined {
    if (this.#suspect === undefined) return undefined;
    const { key, sinceMs } = this.#suspect;
    const { leader, ttlSeconds = 0 } = key.proposal;
    const ttlMs = Math.max(ttlSeconds * 1_000, grantedTtlMs);
    return nowMs - sinceMs > pace.formerLifeMs(ttlMs) ? leader : undefined;
  }
}
