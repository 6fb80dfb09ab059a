/** Builds `HeldRecord` fixtures for the election `payments`, each with an age of 0. */
import { parseElectionName, parseNodeId, type HeldRecord, type LeaderRecord } from '@herald/core';
import { encodeRecord } from '@herald/wire';

const election = parseElectionName('payments');

interface ClaimOptions {
  /** Default: the leader itself. */
  readonly issuer?: string;
  readonly renewal?: number;
  readonly validityMs?: number;
}

export function claim(
  atMs: number,
  id: string,
  epoch: bigint,
  { issuer = id, renewal = 0, validityMs = 3_000 }: ClaimOptions = {},
): HeldRecord {
  const version = { lineage: 0, epoch, sequence: epoch, renewal };
  const leader = { id: parseNodeId(id), address: '127.0.0.1:1', metadata: {} };
  const base = { election, version, issuer: parseNodeId(issuer) };
  return held(atMs, { ...base, kind: 'leader', leader, validityMs });
}

export function vacancy(atMs: number, issuer: string, epoch: bigint): HeldRecord {
  const version = { lineage: 0, epoch, sequence: epoch + 1n, renewal: 0 };
  return held(atMs, { kind: 'vacancy', election, version, issuer: parseNodeId(issuer) });
}

function held(appliedAtMs: number, record: LeaderRecord): HeldRecord {
  return { sealed: encodeRecord(record), appliedAtMs, ageAtApplyMs: 0, hops: 1 };
}
