/**
 * Explains why a client has no leader although nodes send it records. Without this, its errors would blame the
 * electors for a record that the client itself has refused.
 */
import type { HeldRecord, LeaderClaim, Version } from '@herald/core';

/** Why a record was refused after the known one arrived. */
export interface RecordRefusal {
  /** `set-back` means that etcd has lost its history. `objection` means that the record itself was not acceptable. */
  readonly kind: 'set-back' | 'objection';
  /** The cause and the remedy, as human-readable text. */
  readonly text: string;
}

/** A tolerance for errors in a record's estimated age, and for a renewal that raced with a change of leader. */
const overlapMs = 1_000;

/**
 * Detects that etcd has lost its history: `older` has a lower version than `known`, but was issued after `known`
 * arrived. A node that merely lags would send a record that was issued earlier.
 */
export function detectLostHistory(
  older: LeaderClaim,
  issuedAtMs: number,
  known: HeldRecord,
): RecordRefusal | undefined {
  // Ignore retractions (`validityMs` 0), because a leader that has lost its lease may publish one late.
  if (older.validityMs === 0 || issuedAtMs < known.appliedAtMs + overlapMs) return undefined;
  const seen = known.sealed.record.version;
  const name = ({ epoch, lineage }: Version): string =>
    `epoch ${String(epoch)}${seen.lineage === 0 ? '' : ` of lineage ${String(lineage)}`}`;
  const text =
    `this client refuses the leader ${older.leader.id} at ${name(older.version)}, because it has already seen a later record (${name(seen)}). ` +
    'Probably etcd was wiped, restored or replaced. Restart this client, or raise the lineage for all clients: ' +
    `herald lineage raise --at-least ${String(seen.lineage + 1)}`;
  return { kind: 'set-back', text };
}

/**
 * The error message for an election without a usable leader. If etcd has lost its history, that explanation replaces
 * `usual`, which would be misleading.
 */
export function explainLeaderless(
  election: string,
  usual: string,
  refusal: RecordRefusal | undefined,
): string {
  return refusal?.kind === 'set-back'
    ? `the epochs of ${election} have gone back: ${refusal.text}`
    : withRefusal(usual, refusal);
}

export function withRefusal(message: string, refusal: RecordRefusal | undefined): string {
  return refusal === undefined ? message : `${message}. Also, ${refusal.text}`;
}
