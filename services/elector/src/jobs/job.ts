/**
 * Runs a job while its elector leads: reads the record of its runs, decides, and acts. A run is
 * first claimed in etcd, with a write that only the leader can make. Then the leadership is checked
 * against the clock, and then the run begins. So a due time is begun at most once, even if a
 * process is killed or paused, or a message is lost. If the answer to a claim is lost, the record
 * is read again, and the leadership recognizes its own claim.
 */
import { assertNever, Backoff, isInstance } from '@herald/core';
import type { ElectionName, NodeId, Random } from '@herald/core';
import type { Logger } from '@herald/program/log';
import type { JobInfo } from '@herald/wire';
import type { Leadership } from '../term/leadership.ts';
import type { Term } from '../term/term.ts';
import { runAs } from '../term/work.ts';
import type { Work } from '../term/work.ts';
import type { Clock } from '../time/clock.ts';
import { pace } from '../options/config.ts';
import { describeTrouble, ElectorError } from '../errors.ts';
import { TroubleLog } from '../report/trouble.ts';
import { untilAborted } from '../time/wait.ts';
import { RunRemark } from './command-outcome.ts';
import { decideRun, isSameRun } from './decide-run.ts';
import type { RunEnd, JobLeader } from './decide-run.ts';
import { toJobInfo } from './job-info.ts';
import type { HeldJob, JobChange, JobStore } from './job-store.ts';
import { nextDueMs } from './next-due.ts';
import { noOrders } from './orders.ts';
import { formatTime } from './record.ts';
import type { JobRecord, Run, RunResult } from './record.ts';
import type { DueTimes } from './schedule.ts';

/** One run of a job, together with the leadership under which it runs. */
export interface DueRun extends Leadership {
  /**
   * When the run was due or, for a manual run, when it was ordered. Together with the job's name,
   * this is an idempotency key for the run's work.
   */
  readonly due: Date;
  /** 1 for the first attempt, and up to 3 if a run that was cut off is retried. */
  readonly attempt: number;
}

/** What the job of an election keeps from one schedule to the next. */
export interface JobState {
  /**
   * See `JobLeader`. Without these, a new schedule would treat the last run as claimed but not
   * begun.
   */
  begun: Run | undefined;
  end: JobLeader['end'];
  /** The job's state in etcd after the last confirmed write. */
  written: { readonly by: Leadership; readonly held: HeldJob } | undefined;
}

export interface JobParts {
  readonly election: ElectionName;
  readonly id: NodeId;
  readonly schedule: DueTimes;
  readonly retry: boolean;
  readonly duty?: JobLeader['duty'];
  readonly store: JobStore;
  /** A candidate whose build does not support orders, if there is one. */
  readonly olderCandidate?: () => NodeId | undefined;
  readonly clock: Clock;
  readonly state: JobState;
  /** See `WorkOptions`. */
  readonly finishMs: number | undefined;
  /** Throws or rejects when it has failed. If it is told to stop before it ends, it was cut off. */
  readonly work: (run: DueRun) => unknown;
  /** Called once for each run that has ended, also for those of earlier leaders. */
  readonly onEnd: (run: EndedRun) => void;
  readonly random: Random;
  readonly logger: Logger;
}

export type EndedRun = Run & { readonly result: RunResult };

/**
 * The error for a last run that is dated after the next due time, which blocks all further runs.
 */
export function futureRunError(
  election: ElectionName,
  { by, dueMs }: Run,
  nowMs: number,
): ElectorError {
  return new ElectorError(
    'JOB_REFUSED',
    `the last run of ${election} is dated in the future: ${formatTime(dueMs)}, by the clock of ${by}; here it is ` +
      `${formatTime(nowMs)}. Correct the clock that is wrong, then: herald runs ${election} --forget`,
  );
}

/** For metrics. */
export interface JobProgress {
  /** See the function `nextDueMs`. */
  readonly nextDueMs: number | undefined;
  /** Runs that ended while this elector led. */
  readonly ended: Readonly<Record<RunResult, number>>;
}

export class Job {
  readonly #options: JobParts;
  readonly #trouble: TroubleLog;
  /** The record that was last read or written. */
  #record: JobRecord | undefined;
  /** The orders that were last read or written. They are also updated during a run. */
  #given: Pick<HeldJob, 'orders' | 'ordersRevision'> = { orders: noOrders, ordersRevision: 0n };
  /** The candidate that was last logged as ignoring the hold. */
  #holdIgnoredBy: NodeId | undefined;
  /** The revision of the orders that the leader's last decision rests on. */
  #decidedAt = 0n;
  /** Ends the leader's wait for the next due time. */
  #wake = (): void => undefined;
  /** Runs that this leadership has seen without an end. */
  #open: readonly Run[] = [];
  #isLeading = false;
  /** What a hand-over waits for: the run from its claim on, and then the record of its result. */
  #work: Work | undefined;
  readonly #ended = { ok: 0, failed: 0, 'cut-off': 0 };
  /**
   * If there is no record, due times before `#sinceMs` are skipped. That applies to `#lineage`
   * only.
   */
  #sinceMs: number;
  #lineage: number;

  /** @param since If there is no record, due times before this are skipped. */
  constructor(options: JobParts, since: { readonly ms: number; readonly lineage: number }) {
    this.#options = options;
    this.#trouble = new TroubleLog('running a job', options.logger, options.clock);
    this.#sinceMs = since.ms;
    this.#lineage = since.lineage;
  }

  /** Describes what keeps runs from beginning; empty if nothing does. */
  get trouble(): string {
    return this.#trouble.text;
  }

  /** The last run and the next one, as far as this elector knows. */
  info(isAlive: (epoch: bigint) => boolean): JobInfo {
    const info = toJobInfo(this.#known, this.#given.orders, isAlive, this.#options.schedule);
    const holdIgnoredBy = info.hold && this.#options.olderCandidate?.();
    return { ...info, runs: info.runs.slice(-1), holdIgnoredBy };
  }

  get progress(): JobProgress {
    return {
      nextDueMs: nextDueMs(this.#known, this.#given.orders, this.#options.schedule),
      ended: this.#ended,
    };
  }

  /**
   * Reads the record once at the start and shortly after each due time, to see whether the run has
   * begun. So every elector can report a job that has silently stopped.
   */
  async watch(signal: AbortSignal): Promise<void> {
    const { clock, random, schedule } = this.#options;
    // Spread the first reads, because many jobs of many electors start at the same time.
    await clock.sleep(random() * pace.jobGraceMs, signal);
    while (!signal.aborted) {
      if (!this.#isLeading) await this.#lookOn();
      const nowMs = clock.dayMs();
      const dueMs = Math.max(this.progress.nextDueMs ?? schedule.next(nowMs), nowMs);
      await this.#untilDue(dueMs + pace.jobGraceMs, signal);
    }
  }

  /** Takes the revision that etcd shows for the job's orders, and reads them if they have changed. */
  async noteOrders(revision: bigint): Promise<void> {
    if (revision !== this.#decidedAt) this.#wake();
    if (revision !== this.#given.ordersRevision) await this.#lookOn();
  }

  /** Begins what is due, one run after the other, until the leadership ends or `signal` aborts. */
  async lead(term: Term, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#options;
    const leadership = term.open;
    const backoff = new Backoff({ ...pace.retryBackoff, random });
    const over = AbortSignal.any([signal, leadership.signal]);
    this.#open = [];
    this.#isLeading = true;
    while (!over.aborted && leadership.isLeader()) {
      try {
        const untilMs = (await this.catchUp(term, signal)) ?? clock.dayMs() + pace.successorPollMs;
        backoff.reset();
        this.#trouble.clear();
        await this.#untilDueOrOrdered(untilMs, over);
      } catch (error) {
        if (!leadership.isLeader()) break;
        this.#trouble.report(error);
        await clock.sleep(backoff.nextMs(), over);
      }
    }
    await this.finish(term);
    this.#isLeading = false;
    this.#trouble.clear();
  }

  /** Retries writing a pending result for as long as the term is held. It starts no new run. */
  async finish(term: Term): Promise<void> {
    const { clock, random } = this.#options;
    const backoff = new Backoff({ ...pace.retryBackoff, random });
    while (this.#work?.kind === 'result' && term.held.isLeader()) {
      await this.catchUp(term, AbortSignal.abort()).catch(async (error: unknown) => {
        this.#trouble.report(error);
        await clock.sleep(backoff.nextMs(), term.held.signal);
      });
    }
    this.rest();
  }

  /** Lets a hand-over proceed without waiting for this job. */
  rest(): void {
    this.#work?.end();
    this.#work = undefined;
  }

  /**
   * Carries out all steps that are due now, including runs.
   *
   * @param signal No run is claimed after it has aborted.
   * @returns when the next run is due; undefined: the leadership is over, or about to be
   * @throws ElectorError when etcd does not answer; `JOB_REFUSED` when its record cannot be continued
   */
  async catchUp(term: Term, signal?: AbortSignal): Promise<number | undefined> {
    const { clock, election, logger } = this.#options;
    const leadership = term.held;
    const { lineage } = leadership.token;
    // etcd was restored, so runs that began after the backup are not in the record.
    if (lineage !== this.#lineage) this.#sinceMs = clock.dayMs();
    this.#lineage = lineage;
    let found = await this.#read(leadership);
    let held = found;
    while (leadership.isLeader()) {
      this.#update(held);
      const nowMs = clock.dayMs();
      const step = decideRun(held.record, this.#self(leadership), nowMs, held.orders);
      switch (step.do) {
        case 'begin':
          // A stale read can show a claim that a successor has closed. Writing the claim again
          // fails in that case.
          if (held === found) held = await this.#write(step.claim, found, leadership);
          // This process may have been paused for any time since the run was claimed.
          if (!term.open.isLeader()) {
            this.rest();
            return undefined;
          }
          await this.#begin(step.run, term);
          // An order that was given during the run would make the write of its result fail.
          if (this.#given.ordersRevision !== held.ordersRevision && leadership.isLeader())
            held = found = await this.#read(leadership);
          break;
        case 'claim':
          // The run stays due for the next leader, or for this one if the hand-over is withdrawn.
          if (term.isHandingOver || signal?.aborted === true) {
            this.rest();
            return undefined;
          }
          this.#hold(term, 'run');
          held = await this.#write(step, held, leadership);
          break;
        case 'write':
          held = await this.#write(step, held, leadership);
          break;
        case 'wait':
          this.rest();
          this.#sinceMs = nowMs;
          if (step.untilMs < Infinity && held.orders.hold === undefined) {
            logger.info({ due: new Date(step.untilMs) }, 'waiting for the next run');
          }
          return step.untilMs;
        case 'refuse':
          this.rest();
          throw futureRunError(election, step.last, nowMs);
        default:
          assertNever(step);
      }
    }
    return undefined;
  }

  /** Sleeps in short steps, because the clock may be set, or the machine suspended. */
  async #untilDue(dueMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    while (!signal.aborted && clock.dayMs() < dueMs) {
      await clock.sleep(Math.min(dueMs - clock.dayMs(), pace.dayClockStepMs), signal);
    }
  }

  async #untilDueOrOrdered(dueMs: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const woken = new AbortController();
    const wake = (): void => {
      woken.abort();
    };
    this.#wake = wake;
    signal.addEventListener('abort', wake);
    await this.#untilDue(dueMs, woken.signal);
    signal.removeEventListener('abort', wake);
  }

  async #lookOn(): Promise<void> {
    const held = await this.#options.store.read().catch(() => undefined);
    if (held === undefined) return;
    this.#keepOrders(held);
    // A leader keeps its own record.
    if (!this.#isLeading) this.#record = held.record;
  }

  /**
   * Also logs changes, because an order that an operator writes directly to etcd passes through no
   * elector.
   */
  #keepOrders({ orders, ordersRevision }: HeldJob): void {
    const { logger } = this.#options;
    const wasHeld = this.#given.orders.hold !== undefined;
    const { hold, release } = orders;
    if (hold !== undefined && !wasHeld) logger.info({ by: hold.by }, 'job is held');
    if (hold === undefined && wasHeld) logger.info({ by: release?.by }, 'job was released');
    const ignoredBy = hold && this.#options.olderCandidate?.();
    if (ignoredBy !== undefined && ignoredBy !== this.#holdIgnoredBy)
      logger.warn({ candidate: ignoredBy }, 'job is held, but an earlier build would run it');
    this.#holdIgnoredBy = ignoredBy;
    this.#given = { orders, ordersRevision };
  }

  get #known(): JobRecord {
    const { text: schedule, timezone } = this.#options.schedule;
    return this.#record ?? { schedule, timezone, lineage: 0, sinceMs: this.#sinceMs, runs: [] };
  }

  /** A record that is older than this leadership's last write would let it begin a run again. */
  async #read(leadership: Leadership): Promise<HeldJob> {
    const { election, state, store } = this.#options;
    const held = await store.read();
    const { written } = state;
    // A key that was deleted has the revision 0.
    const isOld = (['revision', 'ordersRevision'] as const).some(
      (each) => written?.by === leadership && held[each] > 0n && held[each] < written.held[each],
    );
    if (!isOld) return held;
    const message = `etcd shows an earlier record of ${election}'s runs: the read is stale, or etcd was restored`;
    throw new ElectorError('FENCED', message);
  }

  async #write(change: JobChange, before: HeldJob, by: Leadership): Promise<HeldJob> {
    const { state, store } = this.#options;
    const held = await store.write(change, before, by.token);
    state.written = { by, held };
    return held;
  }

  async #begin(run: Run, term: Term): Promise<void> {
    const { clock, logger, state, work } = this.#options;
    const { attempt, dueMs } = run;
    const due = new Date(dueMs);
    state.begun = run;
    state.end = undefined;
    logger.info({ due, attempt, epoch: run.epoch, orderedBy: run.orderedBy }, 'run begins');
    const working = runAs(this.#hold(term, 'run'), () => work({ ...term.open, due, attempt })).then(
      (value): RunEnd => ({ result: 'ok', detail: isInstance(value, RunRemark) ? value.text : '' }),
      (error: unknown): RunEnd => ({ result: 'failed', detail: describeTrouble(error) }),
    );
    // Stop waiting when the leadership ends. Other machines no longer wait for the run either.
    const end = await untilAborted(working, term.held.signal);
    // A run that was told to stop may return early, so what it returns does not count.
    if (end === undefined || !term.open.isLeader()) return;
    state.end = { ...end, atMs: clock.dayMs() };
    this.#hold(term, 'result');
  }

  #hold(term: Term, kind: 'run' | 'result'): Work {
    this.rest();
    this.#work = term.begin(kind, { finishMs: this.#options.finishMs });
    return this.#work;
  }

  /** Keeps the record, and reports each run that has ended since the last one. */
  #update(held: HeldJob): void {
    const { onEnd } = this.#options;
    const { orders, ordersRevision, record } = held;
    const runs = [...(record?.runs ?? []), ...orders.runs];
    for (const { result, ...run } of runs) {
      const isNews = this.#open.some((each) => isSameRun(each, run));
      if (result === undefined || !isNews) continue;
      this.#ended[result]++;
      onEnd({ ...run, result });
    }
    this.#record = record;
    this.#keepOrders(held);
    this.#decidedAt = ordersRevision;
    this.#open = runs.filter(({ result }) => result === undefined);
  }

  #self({ token }: Leadership): JobLeader {
    const { duty, id, retry, schedule, state } = this.#options;
    return {
      duty,
      id,
      retry,
      schedule,
      token,
      begun: state.begun,
      end: state.end,
      sinceMs: this.#sinceMs,
    };
  }
}
