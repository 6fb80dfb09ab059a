/**
 * The judge of "two leaders at once" for tests and benchmarks. The lab and the ledger of the payments example have
 * their own, so that a mistake here cannot hide an overlap everywhere.
 */

/** A leadership or a piece of work, on a clock that all processes share. */
export interface Period {
  readonly startMs: number;
  /** Undefined if it has not ended. */
  readonly endMs?: number | undefined;
}

export interface Overlap<Each> {
  readonly earlier: Each;
  readonly later: Each;
  readonly forMs: number;
}

/**
 * Returns all pairs that overlap, in the order in which the overlaps began.
 *
 * @param includesEnd Set it if `endMs` is the last sample at which a period still lasted. Periods that touch then
 *   overlap.
 */
export function findOverlaps<Each extends Period>(
  periods: readonly Each[],
  { includesEnd = false } = {},
): Overlap<Each>[] {
  const endOf = ({ endMs = Infinity }: Period): number => endMs;
  let lasting: Each[] = [];
  return periods
    .toSorted((a, b) => a.startMs - b.startMs || endOf(a) - endOf(b))
    .flatMap((later) => {
      const { startMs } = later;
      lasting = lasting.filter((each) =>
        includesEnd ? endOf(each) >= startMs : endOf(each) > startMs,
      );
      const overlaps = lasting.map((earlier) => {
        return { earlier, later, forMs: Math.min(endOf(earlier), endOf(later)) - startMs };
      });
      lasting.push(later);
      return overlaps;
    });
}
