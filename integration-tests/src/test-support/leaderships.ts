/**
 * Checks P1 from the electors' own observations, which share the machine's clock: no two electors led an election at
 * the same time, and each leader's (lineage, epoch) is above all earlier ones.
 */
import { findOverlaps } from '@herald/bench';
import { compareTokens } from '@herald/elector';
import type { ObservedLeadership } from '@herald/lab';
import type { SeenLeadership } from './programs/protocol.ts';

/** Whether the earlier one may still have led when the later one began. */
export type Excuse = (earlier: SeenLeadership, later: SeenLeadership) => boolean;

/**
 * Describes each violation of P1 in these leaderships.
 *
 * @param isExcused Default: no overlap is excused.
 */
export function findBrokenLeaderships(
  seen: readonly SeenLeadership[],
  isExcused: Excuse = () => false,
): string[] {
  const inOrder = seen.toSorted((a, b) => a.firstMs - b.firstMs);
  const periods = inOrder.map((led) => ({ ...led, startMs: led.firstMs, endMs: led.lastMs }));
  const broken = findOverlaps(periods, { includesEnd: true })
    .filter(
      ({ earlier, later }) => earlier.election === later.election && !isExcused(earlier, later),
    )
    .map(
      ({ earlier, later, forMs }) =>
        `two leaders at once for ${forMs.toFixed(3)} ms: ${describe(earlier)} and ${describe(later)}`,
    );
  inOrder.forEach((earlier, index) => {
    for (const later of inOrder.slice(index + 1)) {
      if (later.election === earlier.election && compareTokens(later, earlier) <= 0)
        broken.push(`the epoch did not grow: ${describe(earlier)}, then ${describe(later)}`);
    }
  });
  return broken;
}

/** The same for the logged leaderships of one election, in one lineage. */
export function findBrokenInLogs(logged: readonly ObservedLeadership[]): string[] {
  return findBrokenLeaderships(
    logged.map(({ electorId, epoch, startMs: firstMs, endMs: lastMs = Infinity }) => {
      const hasEnded = lastMs < Infinity;
      return { election: '', electorId, lineage: 0, epoch, firstMs, lastMs, hasEnded };
    }),
  );
}

/** The longest time since then in which nobody was seen to lead. @param seen of one election */
export function longestVacancyMs(seen: readonly SeenLeadership[], sinceMs: number): number {
  let [longestMs, ledUntilMs] = [0, sinceMs];
  for (const { firstMs, lastMs } of seen.toSorted((a, b) => a.firstMs - b.firstMs)) {
    longestMs = Math.max(longestMs, firstMs - ledUntilMs);
    ledUntilMs = Math.max(ledUntilMs, lastMs);
  }
  return longestMs;
}

function describe({ electorId, lineage, epoch, firstMs, lastMs }: SeenLeadership): string {
  return `${electorId} (epoch ${epoch} of lineage ${lineage}, ${firstMs.toFixed(3)} to ${lastMs.toFixed(3)})`;
}
