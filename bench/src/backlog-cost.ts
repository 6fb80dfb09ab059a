/** What a change of leader costs a busy caller. */
import { grouped, median, unknown } from './figures.ts';

export interface BacklogCost {
  /** The calls that had begun, and not ended, when the successor started. */
  readonly waiting: number;
  /** From that start until the last of them was answered. */
  readonly answeredMs: number;
  readonly connections: number;
}

export interface TimedCall {
  readonly sentMs: number;
  readonly endMs: number;
}

/** @param calls Those that succeeded. Failed calls have a column of their own. */
export function backlogOf(
  calls: readonly TimedCall[],
  startMs: number,
  connections: number,
): BacklogCost {
  const waiting = calls.filter(({ endMs, sentMs }) => sentMs <= startMs && startMs < endMs);
  const lastMs = waiting.reduce((last, { endMs }) => Math.max(last, endMs), startMs);
  return { waiting: waiting.length, answeredMs: lastMs - startMs, connections };
}

interface BusyEvent {
  readonly failed: number;
  /** Set if calls did not recover. */
  readonly failure?: string | undefined;
  readonly backlog?: BacklogCost | undefined;
}

export const backlogTitles = ['failed', 'waited and succeeded', 'answered after', 'connections'];

/**
 * The medians of some events, in the order of `backlogTitles`. Failures also have their maximum, because a median hides
 * a collapse.
 */
export function backlogCells(events: readonly BusyEvent[]): string[] {
  const costs = events.flatMap(({ backlog }) => backlog ?? []);
  const middle = (of: keyof BacklogCost): string => grouped(median(costs.map((cost) => cost[of])));
  // A backlog whose calls have all failed was not answered in 0 s.
  const answeredMs = costs.filter(({ waiting }) => waiting > 0).map((cost) => cost.answeredMs);
  const failed = events.map((event) => event.failed);
  const stuck = events.filter(({ failure }) => failure !== undefined).length;
  return [
    `${grouped(median(failed))} (${grouped(Math.max(...failed))})${stuck > 0 ? `, ${stuck} not recovered` : ''}`,
    middle('waiting'),
    answeredMs.length === 0 ? unknown : `${(median(answeredMs) / 1_000).toFixed(2)} s`,
    middle('connections'),
  ];
}
