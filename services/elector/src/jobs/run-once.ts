/**
 * One run of a job by a process that comes and goes, as a crontab starts it. It is there for the latest due time at its start.
 * It stands for election until it leads and has done that run, or until it finds that another machine has begun it.
 */
import type { ElectionName } from '@herald/core';
import type { Term } from '../campaign/term.ts';
import { pace } from '../config.ts';
import { describeTrouble, ElectorError, isElectorError } from '../errors.ts';
import { EtcdJobStore, readHeldJob } from './etcd-job-store.ts';
import { Job, futureRunError } from './job.ts';
import type { DueRun, EndedRun, JobState } from './job.ts';
import type { JobContext } from './job-context.ts';
import type { JobRecord, Run } from './record.ts';
import type { Schedule } from './schedule.ts';

export interface OnceOptions {
  readonly schedule: Schedule;
  /** When the process was started, or the due time that it has waited for. */
  readonly startedMs: number;
  readonly work: (run: DueRun) => Promise<unknown>;
  /** Called for each run that has ended, also for earlier ones that were not reported. */
  readonly onEnd: (run: EndedRun) => void;
  /** Called if there is nothing to run here, with the last run of the job. */
  readonly onSkip: (last: Run | undefined) => void;
  /** See `ScheduleOptions`. */
  readonly finishTimeoutMs?: number | undefined;
  /** How long to wait for its turn. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

/**
 * The last run, if another machine has begun the due time of a process that was started then.
 *
 * @throws ElectorError; `JOB_REFUSED`
 */
export async function findBegunRun(
  { clusterPath, election, etcd }: Pick<JobContext, 'clusterPath' | 'election' | 'etcd'>,
  schedule: Schedule,
  startedMs: number,
): Promise<Run | undefined> {
  const { record } = await readHeldJob(etcd, clusterPath, election);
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
 * Resolves when the due time was seen to, here or elsewhere.
 *
 * @throws ElectorError `LEADERSHIP_ENDED` when its run was cut off, or its turn did not come; `JOB_REFUSED`
 */
export async function runOnce(
  context: JobContext,
  state: JobState,
  options: OnceOptions,
): Promise<void> {
  const { onEnd, onSkip, schedule, signal, startedMs, waitMs, work } = options;
  const { clock, election, id, logger, random } = context;
  const store = new EtcdJobStore(context);
  /** Leaderships of this process. */
  const own = new Set<bigint>();
  /** Whether its run has ended, and how long it waits for its turn, or to write that down. */
  const here = { isDone: false, isCutOff: false, untilMs: clock.nowMs() + waitMs };
  const job = new Job(
    {
      clock,
      election,
      id,
      logger,
      onEnd,
      random,
      retry: false,
      duty: 'schedule',
      finishMs: options.finishTimeoutMs,
      state,
      store,
      schedule: schedule.at(startedMs),
      work: async (run) => {
        try {
          return await work(run);
        } finally {
          here.isDone = run.isLeader();
          here.isCutOff = !here.isDone;
          here.untilMs = clock.nowMs() + waitMs;
        }
      },
    },
    { ms: 0, lineage: context.history.lineage },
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
          if (here.isCutOff) throw cutOffError();
          if (isCaughtUp && here.isDone) return;
        }
        const { record } = await store.read();
        const last = record?.runs.at(-1);
        if (isCaughtUp || isBegun(election, record, schedule, startedMs)) {
          const isOpenHere = last !== undefined && own.has(last.epoch) && last.result === undefined;
          if (!isOpenHere) {
            if (!here.isDone) onSkip(last);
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

function cutOffError(): ElectorError {
  return new ElectorError('LEADERSHIP_ENDED', 'its run was cut off');
}

/** The present leadership, or one that begins within a moment. */
async function turnOf(context: JobContext, signal: AbortSignal): Promise<Term | undefined> {
  using soon = context.clock.timeout(pace.onceLookMs, signal);
  return (await context.terms(soon.signal).next()).value ?? undefined;
}
