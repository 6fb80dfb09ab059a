/**
 * Explains why a client has no leader although nodes send it records. Without this, its errors would blame the
 * electors for a record that the client itself has refused.
 */
import type { HeldRecord, LeaderClaim, Version } from '@herald/core';

/** Why a record was refused after the known one arrived. */
export interface RecordRefusal {
  /** `set-back` means that etcd has lost its history. `objection` means that the record itself was not acceptable. */
  readonly kind: 'set-back' | 'objection';
  /** The cause and the remedy, for people. */
  readonly text: string;
}

/** Covers errors in the estimate of a record's age, and a renewal that crossed a change of leader. */
const overlapMs = 1_000;

/**
 * A node that is merely behind repeats a record from the past. But if a leader with an older version issues records
 * after the known one has arrived, then versions have started again.
 */
export function setBackIn(
  older: LeaderClaim,
  issuedAtMs: number,
  known: HeldRecord,
): RecordRefusal | undefined {
  // A leader that has lost its lease withdraws its record by a renewal without validity, which may come late.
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

/** The message for an election without a usable leader. After a set-back, `usual` would be a false diagnosis. */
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
