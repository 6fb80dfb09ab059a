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
  readonly hasFailed: boolean;
}

/** Failed calls have a column of their own, so one that hangs at the former leader does not count here. */
export function backlogOf(
  calls: readonly TimedCall[],
  startMs: number,
  connections: number,
): BacklogCost {
  const waiting = calls.filter(
    ({ endMs, hasFailed, sentMs }) => sentMs <= startMs && startMs < endMs && !hasFailed,
  );
  const lastMs = waiting.reduce((last, { endMs }) => Math.max(last, endMs), startMs);
  return { waiting: waiting.length, answeredMs: lastMs - startMs, connections };
}

export const backlogTitles = ['failed', 'waited and succeeded', 'answered after', 'connections'];

/** The medians of some events, in the order of `backlogTitles`. */
export function backlogCells(
  events: readonly { readonly failed: number; readonly backlog?: BacklogCost | undefined }[],
): string[] {
  const middle = (of: keyof BacklogCost): number =>
    median(events.flatMap(({ backlog }) => backlog?.[of] ?? []));
  return [
    grouped(median(events.map(({ failed }) => failed))),
    grouped(middle('waiting')),
    middle('waiting') === 0 ? unknown : `${(middle('answeredMs') / 1_000).toFixed(2)} s`,
    grouped(middle('connections')),
  ];
}
