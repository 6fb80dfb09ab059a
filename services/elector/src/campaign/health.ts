/**
 * Checks whether the service of an elector is fit to lead. A clear no counts at once. A timeout can be the fault of this
 * process, so only several in a row count. A service that was unfit has to give several good answers, so that one which comes
 * and goes does not take the leadership with it each time.
 */
import { isInstance } from '@herald/core';
import type { Clock } from '../clock.ts';
import { pace } from '../config.ts';
import { describeTrouble, ElectorError } from '../errors.ts';
import type { TroubleLog } from '../trouble.ts';
import { isAborted, untilAborted } from '../wait.ts';

/** The service that is asked about. */
export interface CheckedService {
  readonly election: string;
  /** Where others reach it while it leads. */
  readonly address: string;
}

/**
 * Whether the service can lead. False, or an error, ends its leadership and its candidacy until it passes again.
 *
 * @param service With a signal that aborts after 1 s, when the answer is no longer awaited.
 */
export type HealthCheck = (
  service: CheckedService & { readonly signal: AbortSignal },
) => boolean | Promise<boolean>;

/** Thrown by a check that found out nothing. It counts as an answer that did not come in time. */
export class NoAnswer extends Error {}

/**
 * Asks until `signal` aborts, and notes what is wrong.
 *
 * @returns after each answer why the service is unfit; undefined while it is fit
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
    // Not disposed of: what the check has left open is aborted, too.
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
  const finding = (detail: string, isSilence: boolean): FailedCheck => {
    return { problem: new ElectorError('UNHEALTHY', detail), isSilence };
  };
  try {
    const answering = Promise.resolve().then(() => check({ ...service, signal }));
    const answer = await untilAborted(answering, signal);
    if (answer === undefined)
      return finding(`the health check took longer than ${timeoutMs} ms`, true);
    return answer ? undefined : finding('the health check said no', false);
  } catch (error) {
    const isSilence = signal.aborted || isInstance(error, NoAnswer);
    return finding(`the health check failed: ${describeTrouble(error)}`, isSilence);
  }
}
