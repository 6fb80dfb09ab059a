/**
 * Explains why a client has no leader although nodes send it records. Without this, its errors would blame the
 * electors for a record that the client itself has refused.
 */
import type { HeldRecord, LeaderClaim, Version } from '@herald/core';

export interface RecordRefusal {
  /**
   * `set-back`: epochs went backwards, because etcd was wiped or restored. `objection`: the record failed validation.
   */
  readonly kind: 'set-back' | 'objection';
  readonly text: string;
}

/** A tolerance for errors in a record's estimated age, and for a renewal that raced with a change of leader. */
const overlapMs = 1_000;

/**
 * Detects that etcd was wiped or restored: `older` has a lower version than `known`, but was issued after `known`
 * arrived. A node that merely lags would send a record that was issued earlier.
 */
export function detectLostHistory(
  older: LeaderClaim,
  issuedAtMs: number,
  known: HeldRecord,
): RecordRefusal | undefined {
  // Ignore records with `validityMs` 0. A leader publishes one when it loses its lease, and may do so late.
  if (older.validityMs === 0 || issuedAtMs < known.appliedAtMs + overlapMs) return undefined;
  const seen = known.sealed.record.version;
  const name = ({ epoch, lineage }: Version): string =>
    `epoch ${String(epoch)}${seen.lineage === 0 ? '' : ` of lineage ${String(lineage)}`}`;
  const text =
    `this client refuses the leader ${older.leader.id} at ${name(older.version)}, because it has already seen ` +
    `a later record (${name(seen)}). Probably etcd was wiped, restored or replaced. Restart this client, ` +
    `or raise the lineage for all clients: herald lineage raise --at-least ${String(seen.lineage + 1)}`;
  return { kind: 'set-back', text };
}

/**
 * The error message for an election without a usable leader. If etcd was wiped or restored, the message explains that
 * instead of giving the misleading `usual` text.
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
