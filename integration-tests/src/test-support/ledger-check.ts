/**
 * Checks the client's acknowledged writes against the entries in etcd. Each acknowledged write must exist, and no
 * leader may have written after a later leader.
 */
import { compareTokens, type FencingToken } from '@herald/elector';
import { formatWriter, type AcknowledgedWrite } from './programs/protocol.ts';

/** An entry with the token of the leader that wrote it. */
export interface LedgerEntry extends FencingToken {
  readonly id: string;
  /** etcd's revision, which gives the order in which entries were written. */
  readonly revision: bigint;
}

interface BrokenWrites {
  readonly lost: readonly string[];
  readonly overtaken: readonly string[];
  /** The latest leadership that has written. */
  readonly latest: FencingToken;
}

/** @param before the latest leadership that had written before these entries */
export function findBrokenWrites(
  acknowledged: readonly (FencingToken & Pick<AcknowledgedWrite, 'id'>)[],
  ledger: readonly LedgerEntry[],
  before: FencingToken = { lineage: 0, epoch: 0n },
): BrokenWrites {
  const written = new Set(ledger.map(({ id }) => id));
  const lost = acknowledged
    .filter(({ id }) => !written.has(id))
    .map(
      ({ id, ...by }) => `write ${id} was acknowledged by ${formatWriter(by)}, and is not there`,
    );
  const overtaken: string[] = [];
  let latest = before;
  for (const { id, revision, ...by } of ledger.toSorted(byRevision)) {
    if (compareTokens(by, latest) < 0) {
      const [late, later] = [by, latest].map(formatWriter);
      overtaken.push(`${late} wrote ${id} at ${revision}, after ${later} had written`);
    } else latest = by;
  }
  return { lost, overtaken, latest };
}

function byRevision(one: LedgerEntry, other: LedgerEntry): number {
  return one.revision < other.revision ? -1 : 1;
}
