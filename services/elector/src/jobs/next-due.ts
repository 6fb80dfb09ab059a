/** When a job is due next, from its record, or why a wrong clock keeps it from becoming due. */
import type { ElectionName } from '@herald/core';
import type { JobInfo } from '@herald/wire';
import { findMisdated, futureRunError } from './decide-run.ts';
import { noOrders, type Orders } from './orders.ts';
import type { JobRecord } from './record.ts';
import { Schedule, type DueTimes } from './schedule.ts';

/**
 * The first due time that has not been begun, which is in the past if it is overdue. Undefined if
 * there is none, or the job is held.
 *
 * @param known An already parsed schedule. It is reused if it matches the record, because parsing
 *   is slow.
 */
export function nextDueMs(
  record: JobRecord,
  { hold, release }: Orders = noOrders,
  known?: DueTimes,
): number | undefined {
  if (hold !== undefined) return undefined;
  const { runs, schedule, sinceMs, timezone } = record;
  const doneMs = Math.max(sinceMs - 1, (release?.atMs ?? 0) - 1, runs.at(-1)?.dueMs ?? -Infinity);
  const isKnown = known?.text === schedule && known.timezone === timezone;
  const dueMs = (isKnown ? known : scheduleOf(record))?.next(doneMs);
  return dueMs === Infinity ? undefined : dueMs;
}

/** P11.8: explains that a wrong clock has blocked the job, and names the remedy. Empty if none has. */
export function describeMisdating(election: ElectionName, job: JobInfo, nowMs: number): string {
  const { hold, runs, startedMs = 0 } = job;
  const { dueMs = 0, electorId: by } =
    runs.findLast(({ orderedBy }) => orderedBy === undefined) ?? {};
  if (hold !== undefined || Math.max(dueMs, startedMs) <= nowMs) return '';
  const schedule = scheduleOf(job);
  const last = by === undefined ? undefined : { by, dueMs };
  const misdated = schedule && findMisdated(last, startedMs, schedule, nowMs);
  return misdated === undefined ? '' : futureRunError(election, misdated, nowMs).message;
}

function scheduleOf({
  schedule,
  timezone,
}: Pick<JobRecord, 'schedule' | 'timezone'>): DueTimes | undefined {
  // Earlier builds accepted BST, and ran the job on Bangladesh time.
  const zone = timezone.toUpperCase() === 'BST' ? 'Asia/Dhaka' : timezone;
  try {
    return new Schedule(schedule, zone);
  } catch {
    return undefined; // written by a build that accepts other schedules
  }
}
