/**
 * Decides before each claim whether a leader leaves the run to a standby, because its machine
 * cannot do the work.
 *
 * A check that hangs cannot be cancelled, and occupies one of Node's four threads. So the next
 * leadership waits for the same check, instead of beginning another. If the disks of all replicas
 * hang, they lead in turn, and the first whose check answers begins the run.
 */
import type { Logger } from '@herald/program/log';
import { pace } from '../config.ts';
import type { Clock } from '../time/clock.ts';
import { untilAborted } from '../time/wait.ts';

const noAnswer = `the check of its command has not answered within ${pace.workCheckMsMax / 1_000} s`;

/** Why the work cannot begin on this machine now; undefined if it can. */
export type Obstacle = () => Promise<string | undefined>;

export interface CheckedRun {
  readonly dueMs: number | undefined;
  /** The latest due time for which any replica has begun a run. */
  readonly begunDueMs: number;
}

interface Check extends Pick<CheckedRun, 'begunDueMs'> {
  readonly answer: Promise<string | undefined>;
  isAnswered: boolean;
}

export interface WorkCheckOptions {
  readonly obstacle: Obstacle;
  /** Asked only after the check, because a leader that has just stepped down needs a moment to rejoin. */
  readonly hasStandby: () => boolean;
  readonly clock: Pick<Clock, 'timeout'>;
  readonly logger: Logger;
}

export class WorkCheck {
  readonly #options: WorkCheckOptions;
  /** A check whose answer has not been used yet. */
  #check: Check | undefined;
  /** The due time of the last run that was left because of an answer. */
  #leftDueMs: number | undefined;

  constructor(options: WorkCheckOptions) {
    this.#options = options;
  }

  /** @returns undefined if the run may be claimed here, or if `signal` has aborted */
  async reasonToLeave(run: CheckedRun, signal: AbortSignal): Promise<string | undefined> {
    // The run has come back, so no standby could do it either. It begins, and its failure is recorded.
    if (run.dueMs === this.#leftDueMs) return undefined;
    const { clock, hasStandby, logger } = this.#options;
    const check = (this.#check = this.#checkFor(run));
    for (let isFirst = true; ; isFirst = false) {
      using late = clock.timeout(pace.workCheckMsMax, signal);
      await untilAborted(Promise.allSettled([check.answer]), late.signal);
      if (signal.aborted) return undefined;
      if (check.isAnswered) break;
      if (hasStandby()) return noAnswer;
      if (isFirst) logger.warn({ reason: noAnswer }, 'the run waits, because there is no standby');
    }
    this.#check = undefined;
    const reason = await check.answer;
    if (reason === undefined || !hasStandby()) return undefined;
    this.#leftDueMs = run.dueMs;
    return reason;
  }

  /** A late answer counts until any replica begins a run. Otherwise a job whose disks are all slow would never run. */
  #checkFor({ begunDueMs }: CheckedRun): Check {
    const last = this.#check;
    if (last !== undefined && (!last.isAnswered || last.begunDueMs === begunDueMs)) return last;
    const answer = this.#options.obstacle().finally(() => (check.isAnswered = true));
    const check: Check = { answer, begunDueMs, isAnswered: false };
    return check;
  }
}
