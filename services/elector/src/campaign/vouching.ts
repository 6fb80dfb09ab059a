/**
 * If a leader's own record does not arrive in time, another elector vouches for it: it asks etcd
 * about the leader's lease, and publishes the record itself. This is the part that all elections
 * share. `reconciler.ts` has the part of each election.
 */
import type { HeldRecord, NodeId } from '@herald/core';
import { pace } from '../config.ts';
import type { LoopContext } from './context.ts';
import type { CandidateKey } from './election-cache.ts';
import type { DatedTimeToLive, ElectionReader } from './election-reader.ts';

export interface SilentLeader {
  readonly leader: CandidateKey;
  readonly reconciler: { vouch(leader: CandidateKey, timeToLive: DatedTimeToLive): void };
}

export class Vouching {
  /**
   * The fraction of a record's validity after which this elector vouches. It is random, so that
   * usually only one elector does. It is the same in all elections, so that one pass covers them all.
   */
  readonly patience: number;
  readonly #clock: LoopContext['clock'];
  readonly #reader: ElectionReader;
  readonly #recordPauseMs: number;
  readonly #heardUntilMs = new Map<NodeId, number>();

  constructor(electionCount: number, reader: ElectionReader, { clock, random }: LoopContext) {
    this.patience = pace.vouchAfterShare + pace.vouchSpreadShare * random();
    this.#clock = clock;
    this.#reader = reader;
    this.#recordPauseMs = pace.recordPauseMs(electionCount);
  }

  /** A leader's own record in one election suggests that those of its other elections will follow. */
  hear({ sealed: { record } }: HeldRecord): void {
    if (record.kind === 'leader' && record.leader.id === record.issuer)
      this.#heardUntilMs.set(record.issuer, this.#clock.nowMs() + this.#recordPauseMs);
  }

  /** See `planVouch`. */
  heardUntilMs(leaderId: NodeId): number {
    return this.#heardUntilMs.get(leaderId) ?? 0;
  }

  forgetBefore(nowMs: number): void {
    for (const [id, untilMs] of this.#heardUntilMs)
      if (untilMs < nowMs) this.#heardUntilMs.delete(id);
  }

  /** Asks etcd once for each lease. Each has its own promise, so that one failure hides no other. */
  vouchFor(silent: readonly SilentLeader[]): readonly Promise<void>[] {
    const byLease = new Map<bigint, SilentLeader[]>();
    for (const each of silent) {
      const ofLease = byLease.get(each.leader.leaseId) ?? [];
      byLease.set(each.leader.leaseId, ofLease);
      ofLease.push(each);
    }
    return Array.from(byLease, async ([leaseId, ofLease]) => {
      const timeToLive = await this.#reader.timeToLiveOf(leaseId);
      // P15: signing a thousand records in one turn can cost a slow standby its own lease.
      await this.#clock.inSlices(ofLease, ({ leader, reconciler }) => {
        reconciler.vouch(leader, timeToLive);
      });
    });
  }
}
