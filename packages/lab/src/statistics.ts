/** Summarises measured times. Quantiles are by nearest rank, so every number shown is one that was measured. */

/** The smallest of `samples` that at least `share` of them do not exceed; undefined when empty. */
export function quantile(samples: readonly number[], share: number): number | undefined {
  const sorted = [...samples].sort((a, b) => a - b);
  const rank = Math.ceil(share * sorted.length);
  return sorted[Math.min(Math.max(rank, 1), sorted.length) - 1];
}

export interface Spread {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** Undefined when there is nothing to summarise. */
export function spreadOf(timesMs: readonly number[]): Spread | undefined {
  const [p50Ms, p99Ms, maxMs] = [0.5, 0.99, 1].map((share) => quantile(timesMs, share));
  if (p50Ms === undefined || p99Ms === undefined || maxMs === undefined) return undefined;
  return { p50Ms, p99Ms, maxMs };
}

export function rounded(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}
