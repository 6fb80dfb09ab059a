/**
 * The smallest of `samples` that at least `share` of them do not exceed; undefined if there are none. This is the
 * nearest rank, so every result is a value that was measured.
 */
export function quantile(samples: readonly number[], share: number): number | undefined {
  const sorted = [...samples].sort((a, b) => a - b);
  const rank = Math.ceil(share * sorted.length);
  return sorted[Math.min(Math.max(rank, 1), sorted.length) - 1];
}
