/**
 * One run of a job by a short-lived process: either the latest due time before its start, or one
 * manual run. `job.ts` does the work, and this file only decides when the process is done.
 *
 * The due time comes from the schedule, because a late machine starts the process at another
 * minute. The process is a candidate but not a member, because it lives only for seconds.
 */
import type { ElectionName } from '@herald/core';
import { pace } from '../config.ts';
import { oneLineMessage, ElectorError, isElectorError } from '../errors.ts';
import { futureRunError, sinceZoneChange, standingOf } from './decide-run.ts';
import type { HeldJob } from './etcd-job-store.ts';
import { refuseHeld } from './give-order.ts';
import type { DueRun, JobState, Round } from './job-plan.ts';
import { Job } from './job.ts';
import type { JobContext } from './job-context.ts';
import type { EndedRun } from './job-snapshot.ts';
import type { Order } from './orders.ts';
import type { JobRecord, Run } from './record.ts';
import type { Schedule } from './schedule.ts';
import type { Obstacle } from './work-check.ts';

export interface OnceOptions {
  readonly schedule: Schedule;
  /** When the process was started, or the due time that it has waited for. */
  readonly startedMs: number;
  /** A manual run, which the process carries out instead of a scheduled one. */
  readonly order?: Order | undefined;
  readonly origin?: Run['origin'];
  readonly work: (run: DueRun) => Promise<unknown>;
  readonly obstacle?: Obstacle | undefined;
  /** Called for each run that has ended, also for earlier ones that were not reported. */
  readonly onEnd: (run: EndedRun) => void;
  /** Called if there is nothing to run here, with what etcd holds of the job. */
  readonly onSkip: (held: HeldJob) => void;
  /** See `ScheduleOptions`. */
  readonly finishTimeoutMs?: number | undefined;
  /** How long the process waits to become the leader, and then how long it waits for its result to be recorded. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

type Start = Pick<OnceOptions, 'schedule' | 'startedMs'>;

/** The last run, if it stands for the latest due time at `startedMs`. */
export function coveringRun(
  record: JobRecord | undefined,
  { schedule, startedMs }: Start,
): Run | undefined {
  const last = record?.runs.at(-1);
  if (last === undefined) return undefined;
  const isCurrent = standingOf(last, schedule, startedMs) === 'current';
  return isCurrent || schedule.latest(startedMs) < sinceZoneChange(record, schedule)
    ? last
    : undefined;
}

/**
 * Whether the latest due time at `startedMs` has been begun.
 *
 * @throws ElectorError `JOB_REFUSED`
 */
export function isBegun(
  election: ElectionName,
  record: JobRecord | undefined,
  start: Start,
): boolean {
  const last = record?.runs.at(-1);
  if (last !== undefined && standingOf(last, start.schedule, start.startedMs) === 'future')
    throw futureRunError(election, last, start.startedMs);
  return coveringRun(record, start) !== undefined;
}

/**
 * Resolves when this or another machine has handled the due time.
 *
 * @throws ElectorError `LEADERSHIP_ENDED` when its run was cut off, or its turn did not come; `JOB_REFUSED`
 */
export async function runOnce(
  context: JobContext,
  state: JobState,
  options: OnceOptions,
): Promise<void> {
  const { onEnd, onSkip, order, schedule, signal, startedMs, waitMs, work } = options;
  const { clock, election, logger } = context;
  /** The leaderships that this process has had. */
  const own = new Set<bigint>();
  let untilMs = clock.nowMs() + waitMs;

  /** @throws ElectorError when its run was cut off, or cannot begin any more */
  const isSettled = (isCaughtUp: boolean): boolean => {
    const { orders, record } = state.snapshot.held;
    const last = (order === undefined ? record : orders)?.runs.at(-1);
    const isOpenHere = last !== undefined && own.has(last.epoch) && last.result === undefined;
    if (state.end !== undefined) return isCaughtUp || !isOpenHere;
    if (order === undefined) {
      if (!isCaughtUp && !isBegun(election, record, options)) return false;
      if (isOpenHere) throw cutOffError();
      onSkip(state.snapshot.held);
      return true;
    }
    refuseHeld({ election }, orders);
    if (last === undefined || last.dueMs < order.atMs) return false;
    if (own.has(last.epoch)) throw cutOffError();
    throw new ElectorError('JOB_REFUSED', `another manual run has begun meanwhile, on ${last.by}`);
  };

  /** @throws ElectorError when the process has failed */
  const isDone = ({ error, isCaughtUp = false, term }: Round): boolean => {
    if (term !== undefined) own.add(term.ticket.epoch);
    if (isElectorError(error, 'JOB_REFUSED')) throw error;
    if (error === undefined && isSettled(isCaughtUp)) return true;
    if (clock.nowMs() < untilMs) return false;
    if (state.end !== undefined) return true;
    const leader = context.line()[0]?.proposal.leader.id ?? 'nobody';
    const why = error === undefined ? `${leader} leads ${election}` : oneLineMessage(error);
    throw new ElectorError(
      'LEADERSHIP_ENDED',
      `timed out after ${waitMs / 1_000} s waiting for its turn: ${why}`,
    );
  };

  const done = new AbortController();
  const failures: unknown[] = [];
  const job: Job = new Job(context, state, {
    logger,
    onEnd,
    duty: order ?? 'schedule',
    finishMs: options.finishTimeoutMs,
    pollMs: pace.onceLookMs,
    // No other process knows of a manual run, so it cannot be left to one.
    obstacle: order === undefined ? options.obstacle : undefined,
    origin: options.origin,
    retry: false,
    schedule: schedule.at(startedMs),
    // A manual run of a new job must not make all earlier due times overdue.
    sinceMs: order === undefined ? 0 : startedMs,
    work: (run) => work(run).finally(() => (untilMs = clock.nowMs() + waitMs)),
    onRound: (round) => {
      try {
        if (done.signal.aborted || !isDone(round)) return;
      } catch (error) {
        failures.push(error);
      }
      done.abort();
      job.runner.rest();
    },
  });
  await job.drive(AbortSignal.any([signal, done.signal]));
  if (failures.length > 0) throw failures[0];
}

function cutOffError(): ElectorError {
  return new ElectorError('LEADERSHIP_ENDED', 'its run was cut off');
}
