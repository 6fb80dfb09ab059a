/**
 * Polls the electors of one process for `isLeader()`, on one clock. Counts the moments at which
 * more than one leads.
 */
import type { Contestant } from './contest.ts';

const sampleIntervalMs = 1;

export interface LeaderCheck extends AsyncDisposable {
  readonly overlaps: number;
  /** How often that elector stopped leading. */
  interruptions(name: string): number;
}

export function checkOneLeader(contestants: readonly Contestant[]): LeaderCheck {
  const wasLeading = new Map<string, boolean>();
  const stops = new Map<string, number>();
  let overlaps = 0;
  const sample = (): void => {
    const leading = contestants.filter(({ candidacy }) => candidacy.isLeader());
    if (leading.length > 1) overlaps++;
    for (const contestant of contestants) {
      const { name } = contestant;
      const isLeading = leading.includes(contestant);
      if (!isLeading && wasLeading.get(name) === true) stops.set(name, (stops.get(name) ?? 0) + 1);
      wasLeading.set(name, isLeading);
    }
  };
  const timer = setInterval(sample, sampleIntervalMs);
  return {
    get overlaps() {
      return overlaps;
    },
    interruptions: (name) => stops.get(name) ?? 0,
    [Symbol.asyncDispose]: () => {
      clearInterval(timer);
      return Promise.resolve();
    },
  };
}
