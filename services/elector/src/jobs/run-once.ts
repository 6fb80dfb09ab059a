/**
 * One run of a job by a short-lived process, such as one that cron starts. The process handles the
 * latest due time at its start. It campaigns until it leads and has done that run, or until another
 * machine has begun the run. An operator can also start it for a manual run.
 */
import type { ElectionName } from '@herald/core';
import type { Term } from '../term/term.ts';
import { pace } from '../options/config.ts';
import { describeTrouble, ElectorError, isElectorError } from '../errors.ts';
import { EtcdJobStore } from './etcd-job-store.ts';
import { refuseHeld } from './give-order.ts';
import { Job, futureRunError } from './job.ts';
import type { DueRun, EndedRun, JobState } from './job.ts';
import type { JobContext } from './job-context.ts';
import type { Order, Orders } from './orders.ts';
import type { JobRecord, Run } from './record.ts';
import type { Schedule } from './schedule.ts';

export interface OnceOptions {
  readonly schedule: Schedule;
  /** When the process was started, or the due time that it has waited for. */
  readonly startedMs: number;
  /** The manual run that it does instead of a due time. */
  readonly order?: Order | undefined;
  readonly work: (run: DueRun) => Promise<unknown>;
  /** Called for each run that has ended, also for earlier ones that were not reported. */
  readonly onEnd: (run: EndedRun) => void;
  /** Called if there is nothing to run here, with the last run of the job and its hold. */
  readonly onSkip: (last: Run | undefined, hold: Order | undefined) => void;
  /** See `ScheduleOptions`. */
  readonly finishTimeoutMs?: number | undefined;
  /** How long to wait for its turn. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

/**
 * The last run, if another machine has already begun the latest due time at `startedMs`.
 *
 * @throws ElectorError `JOB_REFUSED`
 */
export function findBegunRun(
  election: ElectionName,
  record: JobRecord | undefined,
  schedule: Schedule,
  startedMs: number,
): Run | undefined {
  return isBegun(election, record, schedule, startedMs) ? record?.runs.at(-1) : undefined;
}

function isBegun(
  election: ElectionName,
  record: JobRecord | undefined,
  schedule: Schedule,
  startedMs: number,
): boolean {
  const last = record?.runs.at(-1);
  if (last === undefined) return false;
  if (last.dueMs > schedule.next(startedMs)) throw futureRunError(election, last, startedMs);
  return last.dueMs >= schedule.latest(startedMs);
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
  const { clock, election, id, logger, random } = context;
  const store = new EtcdJobStore(context);
  /** Leaderships of this process. */
  const own = new Set<bigint>();
  /**
   * Whether its run has ended, and the deadline for getting its turn or for recording the result.
   */
  const here = { isDone: false, untilMs: clock.nowMs() + waitMs };
  const job = new Job(
    {
      clock,
      election,
      id,
      logger,
      onEnd,
      random,
      retry: false,
      duty: order ?? 'schedule',
      finishMs: options.finishTimeoutMs,
      state,
      store,
      schedule: schedule.at(startedMs),
      work: async (run) => {
        try {
          return await work(run);
        } finally {
          here.isDone = run.isLeader();
          here.untilMs = clock.nowMs() + waitMs;
        }
      },
    },
    // A manual run of a new job must not make all earlier due times overdue.
    { ms: order === undefined ? 0 : startedMs, lineage: context.history.lineage },
  );
  let trouble: string;
  let term: Term | undefined;
  try {
    while (!signal.aborted) {
      term = await turnOf(context, signal);
      try {
        let isCaughtUp = false;
        if (term !== undefined) {
          own.add(term.ticket.epoch);
          isCaughtUp = (await job.catchUp(term)) !== undefined;
          if (state.begun !== undefined && state.end === undefined) throw cutOffError();
          if (isCaughtUp && here.isDone) return;
        }
        const { orders, record } = await store.read();
        const last = record?.runs.at(-1);
        if (order !== undefined) {
          if (!here.isDone) checkOrder(election, order, orders, own);
          else if (!orders.runs.some((run) => run.dueMs === order.atMs && !run.result)) return;
        } else if (isCaughtUp || isBegun(election, record, schedule, startedMs)) {
          const isOpenHere = last !== undefined && own.has(last.epoch) && last.result === undefined;
          if (!isOpenHere) {
            if (!here.isDone) onSkip(last, orders.hold);
            return;
          }
          if (!here.isDone) throw cutOffError();
        }
        trouble = '';
      } catch (error) {
        if (isElectorError(error, 'JOB_REFUSED', 'LEADERSHIP_ENDED')) throw error;
        trouble = describeTrouble(error);
        await clock.sleep(pace.onceLookMs, signal);
      }
      if (clock.nowMs() < here.untilMs) continue;
      if (here.isDone) return;
      const leader = context.line()[0]?.proposal.leader.id ?? 'nobody';
      const why = trouble === '' ? `${leader} leads ${election}` : trouble;
      throw new ElectorError('LEADERSHIP_ENDED', `no turn within ${waitMs / 1_000} s: ${why}`);
    }
    if (term !== undefined) await job.finish(term);
  } finally {
    job.rest();
  }
}

/**
 * @param own Leaderships of this process.
 * @throws ElectorError when the manual run of this process cannot begin any more
 */
function checkOrder(
  election: ElectionName,
  order: Order,
  orders: Orders,
  own: ReadonlySet<bigint>,
): void {
  refuseHeld({ election }, orders);
  const last = orders.runs.at(-1);
  if (last === undefined || last.dueMs < order.atMs) return;
  if (own.has(last.epoch)) throw cutOffError();
  throw new ElectorError('JOB_REFUSED', `another manual run has begun meanwhile, on ${last.by}`);
}

function cutOffError(): ElectorError {
  return new ElectorError('LEADERSHIP_ENDED', 'its run was cut off');
}

/** The present leadership, or one that begins within a moment. */
async function turnOf(context: JobContext, signal: AbortSignal): Promise<Term | undefined> {
  using soon = context.clock.timeout(pace.onceLookMs, signal);
  return (await context.terms(soon.signal).next()).value ?? undefined;
}
