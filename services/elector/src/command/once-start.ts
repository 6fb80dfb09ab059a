/**
 * Relates the moment at which cron starts `herald once` to its schedule. The two can disagree: cron has its own five fields and
 * time zone, and other schedulers start some seconds early.
 */
import { realpathSync } from 'node:fs';
import { tryRead } from '@herald/core';
import { formatTime } from '@herald/core/wording';
import { timezoneProblem, type Run, type Schedule } from '../jobs/index.ts';

/** Half of the shortest interval, so a start always belongs to the nearer of two due times that are a minute apart. */
const earlyMsMax = 30_000;
/** Machines whose crontabs agree start within this time of each other. */
const sameStartMs = 5 * 60_000;

/** The machine's time zone, which cron uses. If it has no name, its present offset serves for this one start. */
export function machineTimezone(nowMs: number): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions() as { timeZone?: string };
  // `TZ` may also name a zone's file, or a link to one.
  const file = tryRead(() =>
    realpathSync(process.env['TZ']?.replace(/^:/, '') ?? '/etc/localtime'),
  );
  const names = [timeZone, file?.split(/\/zoneinfo[^/]*\/(?:posix\/)?/)[1]];
  const name = names.find((each) => each !== undefined && timezoneProblem(each) === undefined);
  if (name !== undefined) return name;
  const hours = new Date(nowMs).getTimezoneOffset() / 60;
  return hours === 0 ? 'UTC' : `Etc/GMT${hours > 0 ? '+' : ''}${hours}`;
}

/** The moment whose latest due time is run: the next due time if the call is a little early, otherwise the call itself. */
export function startOf(schedule: Schedule, calledMs: number): number {
  const nextMs = schedule.next(calledMs);
  return nextMs - calledMs <= earlyMsMax ? nextMs : calledMs;
}

/** Why a call ran nothing. Undefined if a run began for this call. */
export function describeSkip(
  schedule: Schedule,
  last: Run | undefined,
  { calledMs, nowMs }: { readonly calledMs: number; readonly nowMs: number },
): string | undefined {
  // The run can begin much later than the call, if all machines had to wait for etcd.
  const isNear = (ms: number): boolean => ms >= calledMs - sameStartMs && ms <= nowMs + sameStartMs;
  if (last !== undefined && isNear(last.begunMs)) return undefined;
  const { text, timezone } = schedule;
  const nextMs = schedule.next(nowMs);
  const next = nextMs === Infinity ? 'is not due again' : `is next due at ${formatTime(nextMs)}`;
  const ran =
    last === undefined
      ? ''
      : `, and its last run began at ${formatTime(last.begunMs)} on ${last.by}`;
  return (
    `'${text}' in ${timezone} ${next}${ran}. Check that --schedule has the five fields of the crontab line, ` +
    'and give --timezone if cron has another zone'
  );
}
