/** Finds the busiest member, which a mean hides. */
import { sum } from '../figures.ts';

/** Counts by member or by client. Each process has its own map, and a key can be in several. */
export type Counts<Key> = readonly ReadonlyMap<Key, number>[];

export interface Growth {
  readonly total: number;
  /** The growth of the count that grew most. */
  readonly busiest: number;
}

/** How much the counts have grown between two readings. */
export function growthOf<Key>(before: Counts<Key>, after: Counts<Key>): Growth {
  const grown = new Map<Key, number>();
  const add = (counts: Counts<Key>, sign: number): void => {
    for (const [key, count] of counts.flatMap((each) => [...each]))
      grown.set(key, (grown.get(key) ?? 0) + sign * count);
  };
  add(after, 1);
  add(before, -1);
  return { total: sum([...grown.values()]), busiest: Math.max(0, ...grown.values()) };
}
