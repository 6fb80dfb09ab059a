/**
 * P14.4: chooses the pilot, the one election whose records prune and graft links. All other
 * elections travel along the tree that it leaves.
 *
 * Records from several electors can go round the same cycle at once. Each would prune another link
 * of it, which cuts the tree, and each repair would graft another link, which makes new cycles. The
 * busier a fleet is, the more records are in transit together, so its tree would never settle.
 *
 * Members need not agree on the pilot by any message. They hold the same records, and all choose
 * the one that is renewed most often, and among those the first by name.
 */
import type { ElectionName } from '../ids.ts';
import type { HeldRecords } from './held-records.ts';
import type { LeaderRecord } from './record.ts';

export class Pilot {
  readonly #records: HeldRecords;
  #election: ElectionName | undefined;

  constructor(records: HeldRecords) {
    this.#records = records;
  }

  is(election: ElectionName): boolean {
    return election === this.#election;
  }

  /** Call this for each new record. Any record takes over from a pilot that is no longer renewed. */
  consider(record: LeaderRecord, nowMs: number): void {
    const held = this.#election === undefined ? undefined : this.#records.get(this.#election)?.held;
    const isRenewed =
      held !== undefined && nowMs - held.appliedAtMs < validityOf(held.sealed.record);
    if (!isRenewed || precedes(record, held.sealed.record)) this.#election = record.election;
  }
}

function precedes(a: LeaderRecord, b: LeaderRecord): boolean {
  return validityOf(a) === validityOf(b) ? a.election < b.election : validityOf(a) < validityOf(b);
}

/** A vacancy is never renewed, so it comes last. */
function validityOf(record: LeaderRecord): number {
  return record.kind === 'leader' ? record.validityMs : Infinity;
}
