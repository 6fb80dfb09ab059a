/**
 * The nearest-rank quantile of `samples`, or undefined if there are none. A `share` of 0.5 gives the median. The
 * result is always one of the samples, never an interpolation.
 */
export function quantile(samples: readonly number[], share: number): number | undefined {
  const sorted = [...samples].sort((a, b) => a - b);
  const rank = Math.ceil(share * sorted.length);
  return sorted[Math.min(Math.max(rank, 1), sorted.length) - 1];
}
