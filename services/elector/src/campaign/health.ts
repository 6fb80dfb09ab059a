/**
 * Checks whether an elector's service is healthy enough to lead. An explicit failure counts at
 * once. A timeout can be the fault of this process, so only several in a row count. An unhealthy
 * service has to pass several checks, so that a flapping service does not move the leadership each
 * time.
 *
 * Rule K1: `herald elector` leads only while its service passes its health check.
 */
import { isInstance } from '@herald/core';
import type { Clock } from '../time/clock.ts';
import { pace } from '../config.ts';
import { describeTrouble, ElectorError } from '../errors.ts';
import type { TroubleLog } from '../report/trouble.ts';
import type { Cause } from '../term/cause.ts';
import { isAborted, untilAborted } from '../time/wait.ts';

/** The service to check. */
export interface CheckedService {
  readonly election: string;
  /** The address at which others reach the service while it leads. */
  readonly address: string;
}

/**
 * Returns whether the service can lead. If the check returns false or throws, the elector ends its
 * leadership and stays out of the election until the check passes again.
 *
 * @param service Its signal aborts after 1 s, when the elector stops waiting for the answer.
 */
export type HealthCheck = (
  service: CheckedService & { readonly signal: AbortSignal },
) => boolean | Promise<boolean>;

/** Thrown by a check that was inconclusive. It counts as a timeout. */
export class NoAnswer extends Error {}

/** Why a service is unhealthy. */
export class CheckError extends ElectorError {
  readonly #detail: string;

  /** @param detail Continues "failed check: " in the history. */
  constructor(message: string, detail: string) {
    super('UNHEALTHY', message);
    this.#detail = detail;
  }

  static causeOf(problem: ElectorError): Cause & { readonly detail: string } {
    return { code: 'failed-check', detail: #detail in problem ? problem.#detail : problem.message };
  }
}

/**
 * Runs the check repeatedly until `signal` aborts, and records failures.
 *
 * @returns after each check, why the service is unhealthy; undefined while it is healthy
 */
export async function* healthOf(
  check: HealthCheck | undefined,
  service: () => CheckedService,
  { clock, trouble }: { readonly clock: Clock; readonly trouble?: TroubleLog },
  signal: AbortSignal,
): AsyncGenerator<ElectorError | undefined, void, undefined> {
  const { answersToReturn, intervalMs, silencesMax, timeoutMs } = pace.health;
  let isFit = false;
  let problem: ElectorError | undefined;
  let [answers, answersNeeded, silences] = [0, 1, 0];
  while (check !== undefined && !signal.aborted) {
    const next = clock.sleep(intervalMs, signal);
    // The timeout is not disposed of, so that it also aborts anything that the check has left open.
    const late = clock.timeout(timeoutMs, signal);
    const found = await ask(check, service(), late.signal);
    if (isAborted(signal)) return;
    if (found === undefined) {
      [answers, silences] = [answers + 1, 0];
      if (answers >= answersNeeded) isFit = true;
    } else {
      problem = found.problem;
      [answers, silences] = [0, silences + 1];
      if (!found.isSilence || silences >= silencesMax) isFit = false;
    }
    if (isFit) {
      answersNeeded = answersToReturn;
      trouble?.clear();
    } else if (problem !== undefined) {
      trouble?.report(problem);
    }
    yield isFit ? undefined : problem;
    await next;
  }
}

interface FailedCheck {
  readonly problem: ElectorError;
  readonly isSilence: boolean;
}

async function ask(
  check: HealthCheck,
  service: CheckedService,
  signal: AbortSignal,
): Promise<FailedCheck | undefined> {
  const { timeoutMs } = pace.health;
  const finding = (what: string, isSilence: boolean, detail = `it ${what}`): FailedCheck => {
    return { problem: new CheckError(`the health check ${what}`, detail), isSilence };
  };
  try {
    const answering = Promise.resolve().then(() => check({ ...service, signal }));
    const answer = await untilAborted(answering, signal);
    if (answer === undefined) return finding(`took longer than ${timeoutMs} ms`, true);
    return answer ? undefined : finding('returned false', false);
  } catch (error) {
    const isSilence = signal.aborted || isInstance(error, NoAnswer);
    const trouble = describeTrouble(error);
    return finding(`failed: ${trouble}`, isSilence, trouble);
  }
}
