/** A caller at a busy service's rate, and what a change of leader costs it. */
import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { monotonicNowMs } from '@herald/wire/clock';
import { grouped, median, unknown } from './figures.ts';

export const busyRates = { posts: 500, grpc: 2_000 } as const;

/** Begins calls at this rate. A late tick catches up, because a caller that is busy with retries would otherwise make fewer. */
export function callAtRate(perSecond: number, call: () => void): NodeJS.Timeout {
  const firstMs = monotonicNowMs();
  let count = 0;
  return setInterval(
    () => {
      const due = Math.round(((monotonicNowMs() - firstMs) * perSecond) / 1_000);
      for (; count < due; count++) call();
    },
    Math.max(10, 1_000 / perSecond),
  );
}

/** Counts this process's connections. The function returns the most that were open at once since its last call. */
export function watchConnections(): () => number {
  let [open, peak] = [0, 0];
  subscribe('net.client.socket', (message) => {
    const { socket } = message as { readonly socket: Socket };
    socket.once('connect', () => {
      peak = Math.max(peak, ++open);
      socket.once('close', () => open--);
    });
  });
  return () => {
    const seen = peak;
    peak = open;
    return seen;
  };
}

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
