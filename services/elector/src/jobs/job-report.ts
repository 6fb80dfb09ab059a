/**
 * Reports a job's runs and holds to the log, the program, the metrics and `herald status`, on the leader and on a
 * standby.
 */
import { onlyForOperators, type JobInfo } from '@herald/wire';
import { Trouble } from '../report/trouble.ts';
import type { HeldJob } from './etcd-job-store.ts';
import { toJobInfo } from './job-info.ts';
import type { EndedRun } from './job-snapshot.ts';
import type { JobParts } from './job-plan.ts';
import { nextDueMs } from './next-due.ts';
import type { JobRecord, RunResult } from './record.ts';

/** For metrics. */
export interface JobProgress {
  /** When the next run is due. Undefined until etcd was read, because only its record shows an overdue run. */
  readonly nextDueMs: number | undefined;
  /** Runs that ended while this elector led. */
  readonly ended: Readonly<Record<RunResult, number>>;
}

type Reported = Pick<
  JobParts,
  'conditions' | 'election' | 'line' | 'logger' | 'onEnd' | 'schedule' | 'state'
>;

export class JobReport {
  /** What keeps runs from beginning. */
  readonly trouble: Trouble;
  readonly #job: Reported;
  readonly #sinceMs: () => number;
  readonly #ended = { ok: 0, failed: 0, 'cut-off': 0 };
  /** Whether this schedule has read etcd. Until then the snapshot is ignored, because it is the previous schedule's. */
  #hasRead = false;
  /** Whether the job was on hold at the last read, so that only changes are logged. */
  #wasHeld = false;

  constructor(job: Reported, sinceMs: () => number) {
    const { conditions, election, logger } = job;
    this.trouble = new Trouble({ activity: 'running a job', election }, conditions, logger);
    this.#job = job;
    this.#sinceMs = sinceMs;
  }

  /** The last run and the next one, as far as this elector knows. */
  get info(): JobInfo {
    const { line, schedule, state } = this.#job;
    const isAlive = (epoch: bigint): boolean =>
      line().some(({ createRevision }) => createRevision === epoch);
    const info = toJobInfo(this.#record, this.#held.orders, isAlive, schedule);
    const [before, last] = [info.runs.at(-2), info.runs.at(-1)];
    const isBad = before?.result === 'failed' || before?.result === 'cut-off';
    const isOwn = last?.result === 'failed' && last.begunMs === state.begun?.begunMs;
    const own = isOwn && state.end?.message ? onlyForOperators({ detail: state.end.message }) : {};
    return {
      ...info,
      runs: last === undefined ? [] : [{ ...last, ...own }],
      ...(last?.result === 'running' && isBad && { followsFailure: true }),
    };
  }

  get progress(): JobProgress {
    return { nextDueMs: this.#hasRead ? this.nextDueMs : undefined, ended: this.#ended };
  }

  /**
   * Reports what is new in the snapshot. That includes a hold, because an order that an operator
   * writes directly to etcd passes through no elector.
   */
  note(ended: readonly EndedRun[]): void {
    const { logger, onEnd } = this.#job;
    this.#hasRead = true;
    for (const run of ended) {
      this.#ended[run.result]++;
      onEnd(run);
    }
    const { hold, release } = this.#held.orders;
    if (hold && !this.#wasHeld) logger.info({ by: hold.by }, 'job is held');
    if (!hold && this.#wasHeld) logger.info({ by: release?.by }, 'job was released');
    this.#wasHeld = hold !== undefined;
  }

  get nextDueMs(): number | undefined {
    return nextDueMs(this.#record, this.#held.orders, this.#job.schedule);
  }

  get #held(): HeldJob {
    return this.#job.state.snapshot.held;
  }

  /** The stored record, or the one that this elector would write. */
  get #record(): JobRecord {
    const { text: schedule, timezone } = this.#job.schedule;
    const stored = this.#hasRead ? this.#held.record : undefined;
    return stored ?? { schedule, timezone, lineage: 0, sinceMs: this.#sinceMs(), runs: [] };
  }
}
