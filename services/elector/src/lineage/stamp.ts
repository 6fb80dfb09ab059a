/**
 * The *stamp* is the lineage of new keys. It follows the clock, and never falls while etcd keeps its history.
 *
 * Rule P2.7: The transaction that creates a key lifts the stamp to the elector's clock, and writes it into the key.
 * It fails if the stamp is higher by now. So tokens grow along the line of candidates whatever the clocks do.
 */
import type { LineageRead } from '../etcd/etcd.ts';

/** Counted from here, stamps fit a signed 32-bit column until 2094. */
const originMs = Date.UTC(2026, 0, 1);
const clockStampMax = 2 ** 31 - 1;

/** The stamp for a time of day; 0 for a clock that cannot be right. */
export function stampAt(dayMs: number): number {
  const seconds = Math.floor((dayMs - originMs) / 1_000);
  return seconds > 0 && seconds <= clockStampMax ? seconds : 0;
}

/** Stamps have one width, because etcd compares them as text. */
export const formatStamp = (lineage: number): string => String(lineage).padStart(10, '0');

/** The highest lineage that this etcd has given to a key. */
export function stampIn({ stampKey }: LineageRead, markedLineage: number): number {
  const stored = Number(stampKey?.value);
  return Math.max(markedLineage, stored >>> 0 === stored ? stored : 0);
}

/** The lineage of a raise. It is above every known one, and above every stamp that this clock could have given. */
export function lineageAfter(known: number, dayMs: number): number {
  return Math.max(known, stampAt(dayMs)) + 1;
}
