/**
 * Logs the details that a run's record in etcd does not hold: the stack of an error, and whether
 * the event loop was blocked. Jobs run unattended, so without a logger these details go to standard
 * error.
 */
import { inspect } from 'node:util';
import {
  isInstance,
  messageOf,
  tryRead,
  visibleLines,
  visibleText,
  type ElectionName,
} from '@herald/core';
import { formatTime } from '@herald/core/wording';
import { silentLogger } from '@herald/program/embedding';
import type { Logger } from '@herald/program/log';
import type { ElectorClock } from '../time/clock.ts';
import { CommandFailed } from './command-outcome.ts';
import type { DueRun } from './job-plan.ts';

/** How often a run checks that the event loop is turning. */
const tickMs = 500;
/** etcd grants no lease below 2 s, so a stall of less than half of that cannot cost the lease. */
const stallMsMin = 1_000;
const errorKeys = ['name', 'message', 'stack', 'cause', 'errors'];
const keysMax = 50;

interface Shown {
  readonly due?: Date;
  readonly trouble?: string;
  readonly err?: unknown;
}

/** The program's logger; without one, a logger that writes warnings and errors to standard error. */
export function jobLogger(logger: Logger, election: ElectionName): Logger {
  if (logger !== silentLogger) return logger.child({ election });
  const write = (first: Shown | string, text?: string): void => {
    const shown: Shown = typeof first === 'string' ? {} : first;
    const { due, err, trouble } = shown;
    const job = `job ${election}${due === undefined ? '' : ` due ${formatTime(due.getTime())}`}`;
    const line = ['herald', job, text ?? first, trouble].filter((part) => typeof part === 'string');
    const thrown = 'err' in shown ? `: ${describeThrown(err)}` : '';
    console.error('%s', visibleText(line.join(': ')) + thrown);
  };
  return Object.assign(Object.create(silentLogger) as Logger, { warn: write, error: write });
}

/** Formats an error with its stack and its causes, as Node prints it. */
function describeThrown(thrown: unknown): string {
  const text = typeof thrown === 'string' ? undefined : tryRead(() => inspect(thrown));
  return visibleLines(messageOf(text ?? thrown));
}

/**
 * Cleans and shortens a thrown value, because a logger may print all of it, and a request's body of 100 MB would cost
 * the lease. Returns the value itself if it needs neither.
 */
function cut(value: unknown, budget = { left: 65_536 }, depth = 4): unknown {
  if (typeof value !== 'string' && (typeof value !== 'object' || value === null)) return value;
  if ((budget.left -= 16) < 0) return '…';
  if (typeof value === 'string' || value instanceof URL) {
    const text = messageOf(value);
    budget.left -= text.length;
    return text === String(value) ? value : text;
  }
  if (depth === 0 || ArrayBuffer.isView(value)) return '…';
  const isError = 'stack' in value;
  const own = Object.keys(Array.isArray(value) ? value.slice(0, keysMax + 1) : value);
  const keys = [
    ...(isError ? errorKeys.filter((key) => key in value) : []),
    ...own.slice(0, keysMax),
  ];
  const parts = keys.map(
    (key) => [key, tryRead(() => Reflect.get(value, key) as unknown)] as const,
  );
  const kept = parts.map(([key, part]) => [key, cut(part, budget, depth - 1)] as const);
  if (own.length <= keysMax && kept.every(([, part], at) => Object.is(part, parts[at]?.[1])))
    return value;
  return Object.assign(
    isError ? new Error() : Array.isArray(value) ? [] : {},
    Object.fromEntries(kept),
  );
}

interface Reporting {
  readonly clock: ElectorClock;
  readonly logger: Logger;
  readonly retry: boolean;
}

/** Wraps `work` so that its failures are reported. */
export function withReports(
  work: (run: DueRun) => unknown,
  reporting: Reporting,
): (run: DueRun) => Promise<unknown> {
  return async (run) => {
    const endWatch = watchForStall(run, reporting);
    try {
      return await work(run);
    } catch (err) {
      const { attempt, due } = run;
      if (isNews(err, run))
        reporting.logger.error(
          { due, attempt, err: tryRead(() => cut(err)) },
          'run threw an error',
        );
      throw err;
    } finally {
      endWatch();
    }
  };
}

function isNews(error: unknown, { signal }: DueRun): boolean {
  if (isInstance(error, CommandFailed)) return false;
  const isAbort = error === signal.reason || tryRead(() => (error as Error).name) === 'AbortError';
  return !(signal.aborted && isAbort);
}

/**
 * Logs an error if the leadership ends right after this process has stalled.
 * @returns a function that ends the watch
 */
function watchForStall(run: DueRun, { clock, logger, retry }: Reporting): () => void {
  let tickAtMs = clock.nowMs();
  let lastGapMs = 0;
  const tick = (): void => {
    lastGapMs = clock.nowMs() - tickAtMs;
    tickAtMs = clock.nowMs();
    cancel = clock.startTimer(tickMs, tick);
  };
  let cancel = clock.startTimer(tickMs, tick);
  let isOver = false;
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    cancel();
    run.signal.removeEventListener('abort', end);
    const stalledMs = Math.round(Math.max(lastGapMs, clock.nowMs() - tickAtMs));
    if (stalledMs < stallMsMin || run.isLeader()) return;
    const trouble =
      `the event loop was blocked, or the process paused, for ${(stalledMs / 1_000).toFixed(1)} s. The run counts as cut ` +
      `off even if it finished${retry ? ', so retry runs it up to three times' : ''}. Move blocking work to a worker ` +
      'thread, or raise the lease time (ttlSeconds, --ttl)';
    const { attempt, due } = run;
    logger.error({ due, attempt, stalledMs, trouble }, 'run lost its lease');
  };
  run.signal.addEventListener('abort', end);
  return end;
}
