/**
 * If a leader's own record does not arrive in time, another elector vouches for it: it asks etcd about the leader's
 * lease, and publishes the record itself. This file has the state that all elections share, and `reconciler.ts` has the
 * per-election logic.
 */
import type { HeldRecord, NodeId } from '@herald/core';
import { pace } from '../config.ts';
import type { LoopContext } from './context.ts';
import type { CandidateKey } from '../candidates/election-cache.ts';
import type { DatedTimeToLive, ElectionReader } from './election-reader.ts';

export interface SilentLeader {
  readonly leader: CandidateKey;
  readonly reconciler: { vouch(leader: CandidateKey, timeToLive: DatedTimeToLive): void };
}

export class Vouching {
  /**
   * The fraction of a leader record's validity after which this elector republishes it on the leader's behalf. Random
   * per elector, so that usually only one republishes. Shared by all elections, so that one read covers them all.
   */
  readonly patience: number;
  readonly #clock: LoopContext['clock'];
  readonly #reader: ElectionReader;
  readonly #recordPauseMs: number;
  readonly #expectedUntilMs = new Map<NodeId, number>();

  constructor(electionCount: number, reader: ElectionReader, { clock, random }: LoopContext) {
    this.patience = pace.vouchAfterShare + pace.vouchSpreadShare * random();
    this.#clock = clock;
    this.#reader = reader;
    this.#recordPauseMs = pace.recordPauseMs(electionCount);
  }

  /**
   * If a leader has published this record itself, its records for other elections probably follow. So publishing on
   * that leader's behalf is postponed.
   */
  noteRecord({ sealed: { record } }: HeldRecord): void {
    if (record.kind === 'leader' && record.leader.id === record.issuer)
      this.#expectedUntilMs.set(record.issuer, this.#clock.nowMs() + this.#recordPauseMs);
  }

  /** The time until which this leader is expected to publish more records itself. See `planVouch`. */
  expectedUntilMs(leaderId: NodeId): number {
    return this.#expectedUntilMs.get(leaderId) ?? 0;
  }

  forgetBefore(nowMs: number): void {
    for (const [id, untilMs] of this.#expectedUntilMs)
      if (untilMs < nowMs) this.#expectedUntilMs.delete(id);
  }

  /**
   * Publishes records on behalf of the silent leaders, fetching each lease's remaining TTL once. Returns one promise
   * per lease, so that every failure is reported.
   */
  vouchFor(silent: readonly SilentLeader[]): readonly Promise<void>[] {
    const byLease = new Map<bigint, SilentLeader[]>();
    for (const each of silent) {
      const leadersOnLease = byLease.get(each.leader.leaseId) ?? [];
      byLease.set(each.leader.leaseId, leadersOnLease);
      leadersOnLease.push(each);
    }
    return Array.from(byLease, async ([leaseId, leadersOnLease]) => {
      const timeToLive = await this.#reader.timeToLiveOf(leaseId);
      // P15: signing a thousand records without yielding to the event loop could let a slow standby's own lease expire.
      await this.#clock.inSlices(leadersOnLease, ({ leader, reconciler }) => {
        reconciler.vouch(leader, timeToLive);
      });
    });
  }
}
