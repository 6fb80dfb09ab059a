/**
 * Detects a twin: a second elector with the same id or address. It is only reported to operators.
 *
 * A key that this elector left behind when it was killed looks the same, but expires with its lease. So a key counts as
 * a twin only if it outlives its TTL while etcd is available, because leases do not expire while etcd is down.
 */
import type { Leader } from '@herald/core';
import { pace } from '../config.ts';
import type { Profile } from '../candidates/candidate.ts';
import type { CandidateKey } from '../candidates/election-cache.ts';

export class TwinDetector {
  /** Another candidate's key that has this elector's id or address. */
  #suspect: CandidateKey | undefined;
  /** The send time of the first read that showed `#suspect`. It is reset when a read or renewal fails. */
  #sinceMs: number | undefined;
  #isProven = false;

  get twin(): Leader | undefined {
    return this.#isProven ? this.#suspect?.proposal.leader : undefined;
  }

  update(
    candidates: readonly CandidateKey[],
    { electorAddress, id }: Pick<Profile, 'electorAddress' | 'id'>,
    ownLeaseId: bigint | undefined,
  ): void {
    const key = candidates.find(
      ({ proposal: { leader }, leaseId }) =>
        leaseId !== ownLeaseId && (leader.id === id || leader.electorAddress === electorAddress),
    );
    if (key === undefined) [this.#sinceMs, this.#isProven] = [undefined, false];
    this.#suspect = key;
  }

  /**
   * Records that a read sent at `sentAtMs` still showed the candidates that were last passed to `update`.
   *
   * @param grantedTtlMs etcd may have granted both electors a longer TTL than they asked for.
   */
  confirm(sentAtMs: number, grantedTtlMs = 0): void {
    if (this.#suspect === undefined) return;
    this.#sinceMs ??= sentAtMs;
    const { longLeaseSeconds, ttlSeconds = 0 } = this.#suspect.proposal;
    const ttlMs = Math.max((longLeaseSeconds ?? ttlSeconds) * 1_000, grantedTtlMs);
    this.#isProven ||= sentAtMs - this.#sinceMs > pace.formerLifeMs(ttlMs);
  }

  /**
   * Restarts the observation after a failed read or renewal. Not called for a broken watch, because a proxy may close
   * the stream while etcd is healthy.
   */
  interrupt(): void {
    this.#sinceMs = undefined;
  }
}
