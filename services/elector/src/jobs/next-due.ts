/** When a job is due next, and the wait for that time. */
import { pace } from '../config.ts';
import type { ElectorClock } from '../time/clock.ts';
import { noOrders } from './orders.ts';
import type { JobRecord } from './record.ts';
import { storedSchedule, type DueTimes } from './schedule.ts';

/**
 * The first due time that has not been begun, which is in the past if it is overdue. Undefined if
 * there is none, or the job is held.
 *
 * @param known An already parsed schedule. It is reused if it matches the record, because parsing
 *   is slow.
 */
export function nextDueMs(
  record: JobRecord,
  { hold, release } = noOrders,
  known?: DueTimes,
): number | undefined {
  if (hold !== undefined) return undefined;
  const { runs, schedule, sinceMs, timezone } = record;
  const doneMs = Math.max(sinceMs - 1, (release?.atMs ?? 0) - 1, runs.at(-1)?.dueMs ?? -Infinity);
  const isKnown = known?.text === schedule && known.timezone === timezone;
  const dueMs = (isKnown ? known : storedSchedule(schedule, timezone))?.next(doneMs);
  return dueMs === Infinity ? undefined : dueMs;
}

/**
 * Sleeps in short steps, because the clock may be set, or the machine suspended. If the clock is
 * set back, `dueMs` no longer follows from it, so the sleep ends.
 */
export async function untilDue(
  clock: ElectorClock,
  dueMs: number,
  signal: AbortSignal,
): Promise<void> {
  const fromMs = clock.dayMs();
  const isBefore = (nowMs: number): boolean => fromMs <= nowMs && nowMs < dueMs;
  while (!signal.aborted && isBefore(clock.dayMs())) {
    const stepMs = Math.min(dueMs - clock.dayMs(), pace.dayClockStepMs);
    await clock.sleep(stepMs, signal);
  }
}
