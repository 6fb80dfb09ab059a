/**
 * What users get to see of a record. Everything that changes with time is reckoned at the moment
 * the result is made, by the client's own clock.
 */
import { ageMs } from '@herald/core';
import type { Address, NodeId, Version } from '@herald/core';
import type { KnownRecord, Source } from './belief.ts';
import type { Attempt } from './attempts.ts';

interface RecordFacts {
  /** Grows with each leadership of a lineage. The fencing token is `version.lineage` and the epoch together. */
  readonly epoch: bigint;
  /** The record's lineage, epoch, sequence and renewal. */
  readonly version: Version;
  /** How long ago the record was issued, in milliseconds. */
  readonly ageMs: number;
  /** Hops between the issuing elector and the node that answered. */
  readonly hops: number;
  /** Where it came from. */
  readonly source: Source;
}

/** A leader; `expired` if the record is no longer valid. */
export interface LeaderFacts extends RecordFacts {
  /** `expired` if the lease may have ended. */
  readonly status: 'current' | 'expired';
  /** Id of the elector that leads. */
  readonly leaderId: NodeId;
  /** Where the service that leads is reached: Herald's electors publish `host:port`. */
  readonly address: string;
  /** Where the elector beside it answers; `undefined` for a leader that is not Herald's. */
  readonly electorAddress: Address | undefined;
  /** The leader's metadata, such as a zone or a version. */
  readonly metadata: Readonly<Record<string, string>>;
  /** For how long this can still be true, in milliseconds; 0 when expired. */
  readonly validForMs: number;
}

/**
 * No leader can be named: it resigned, its key vanished from etcd, or the key that signed the record is no longer
 * trusted.
 */
export interface VacancyFacts extends RecordFacts {
  readonly status: 'vacant';
  /** A candidate that is not Herald's holds the election, and the electors do not vouch for it. */
  readonly unknownHolder: boolean;
}

export type LeaderUpdate = LeaderFacts | VacancyFacts;

export interface LeaderResult extends LeaderFacts {
  /** The elector of the leader has confirmed, during this call, that it leads. */
  readonly verified: boolean;
  /** True if the answer came from the cache, without a request. */
  readonly cached: boolean;
  /** The newest attempts of this call, oldest first; those of a shared lookup are in all its calls. */
  readonly attempts: readonly Attempt[];
  /** Redirects that the call followed. */
  readonly redirects: number;
  /** Further requests, not counting redirects. */
  readonly retries: number;
}

/** How a result came about. */
export type ResultOrigin = Omit<LeaderResult, keyof LeaderFacts>;

export const fromCache: ResultOrigin = {
  verified: false,
  cached: true,
  attempts: [],
  redirects: 0,
  retries: 0,
};

/**
 * The leader, if the record names one. Written out field by field: this is the hot path of a cached call, and to spread
 * objects takes a hundred times as long.
 */
export function leaderResult(
  known: KnownRecord,
  nowMs: number,
  origin: ResultOrigin,
): LeaderResult | undefined {
  const { record } = known.sealed;
  if (record.kind !== 'leader') return undefined;
  const age = ageMs(known, nowMs);
  const validForMs = Math.max(0, record.validityMs - age);
  const { leader, version } = record;
  return {
    status: validForMs > 0 ? 'current' : 'expired',
    leaderId: leader.id,
    address: leader.address,
    electorAddress: leader.electorAddress,
    metadata: leader.metadata,
    epoch: version.epoch,
    version,
    ageMs: age,
    validForMs,
    hops: known.hops,
    source: known.source,
    verified: origin.verified,
    cached: origin.cached,
    attempts: origin.attempts,
    redirects: origin.redirects,
    retries: origin.retries,
  };
}

/** What is known, whatever it is. */
export function leaderUpdate(known: KnownRecord, nowMs: number): LeaderUpdate {
  const leader = leaderResult(known, nowMs, fromCache);
  if (leader !== undefined) {
    const { verified, cached, attempts, redirects, retries, ...facts } = leader;
    return facts;
  }
  const { record } = known.sealed;
  const { hops, source } = known;
  const { version } = record;
  const unknownHolder = record.kind === 'vacancy' && record.unknownHolder === true;
  const age = ageMs(known, nowMs);
  return {
    status: 'vacant',
    unknownHolder,
    epoch: version.epoch,
    version,
    ageMs: age,
    hops,
    source,
  };
}
