/**
 * Runs the health check of an elector's service.
 *
 * Rule K1: `herald elector` leads only while its service passes its health check.
 *
 * An explicit failure counts at once, unless the checker tolerates more. A timeout can be the fault of this process, so only several
 * in a row count. An unhealthy service has to pass several checks, so that a flapping service does
 * not move the leadership each time. A check that cannot be started counts for nothing.
 */
import { isInstance, tryRead } from '@herald/core';
import type { ElectionName } from '@herald/core';
import type { Conditions } from '@herald/wire';
import type { Clock } from '../time/clock.ts';
import { pace } from '../config.ts';
import { describeTrouble, ElectorError } from '../errors.ts';
import type { Trouble } from '../report/trouble.ts';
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

export interface CheckPace {
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/** A check that keeps its own time limit. */
export interface Checker {
  readonly intervalMs: number;
  /** After how many checks in a row without a pass a service is unhealthy. Default: 1. */
  readonly failuresMax?: number;
  /**
   * @param signal Aborts when the checks end.
   * @param isExtra Whether only a pass counts.
   * @returns undefined if the service has passed
   */
  ask(
    service: CheckedService,
    signal: AbortSignal,
    isExtra?: boolean,
  ): Promise<FailedCheck | undefined>;
}

/** The ways in which a check does not pass, from the strongest evidence against the service to none. */
const kinds = ['failure', 'own-timeout', 'timeout', 'inconclusive', 'not-started'] as const;

export interface FailedCheck {
  readonly kind: (typeof kinds)[number];
  /** Continues "the health check ". `herald status` of earlier builds knows the trouble by these words. */
  readonly what: string;
  readonly detail: string;
  readonly isMistake?: boolean;
}

export function failedCheck(
  kind: FailedCheck['kind'],
  what: string,
  detail = `it ${what}`,
): FailedCheck {
  return { kind, what, detail };
}

/** Thrown by a check that was inconclusive. Only several in a row count, but they are no hang. */
export class NoAnswer extends Error {}

/** Why a service is unhealthy. */
export class CheckError extends ElectorError {
  readonly #detail: string;
  readonly #isHang: boolean;

  /** @param detail Continues "failed check: " in the history. */
  constructor(message: string, detail: string, isHang: boolean) {
    super('UNHEALTHY', message);
    this.#detail = detail;
    this.#isHang = isHang;
  }

  static isHang(problem: ElectorError | undefined): boolean {
    return problem !== undefined && #isHang in problem && problem.#isHang;
  }

  static causeOf(problem: ElectorError): Cause & { readonly detail: string } {
    return { code: 'failed-check', detail: #detail in problem ? problem.#detail : problem.message };
  }
}

interface HealthContext {
  readonly clock: Clock;
  readonly trouble?: Trouble;
  readonly conditions?: Conditions;
  /** While this holds, and until the first pass, extra checks fill a long interval. */
  readonly isStarting?: () => boolean;
  /**
   * Called when an extra check passes. That holds only until the next regular check, whose time and result it does not
   * change: it may have met a temporary server, as in a database's first start.
   */
  readonly onEarlyPass?: () => void;
}

/**
 * Runs the check repeatedly until `signal` aborts, and records failures.
 *
 * @returns after each check, why the service is unhealthy; undefined while it is healthy
 */
export async function* healthOf(
  check: Checker | HealthCheck | undefined,
  service: () => CheckedService & { readonly election: ElectionName },
  { clock, conditions, trouble, isStarting = () => false, onEarlyPass }: HealthContext,
  signal: AbortSignal,
): AsyncGenerator<ElectorError | undefined, void, undefined> {
  if (check === undefined) return;
  const checker = typeof check === 'function' ? checkerOf(check, clock, pace.health) : check;
  const { answersToReturn, silencesMax } = pace.health;
  const { failuresMax = 1 } = checker;
  const { election } = service();
  let isFit = false;
  let problem: ElectorError | undefined;
  let [answers, answersNeeded, failures, timeouts] = [0, 1, 0, 0];
  // A check that has answered once works, and its later failures are the service's. An error is an
  // answer too, because a database may refuse for long, unless it shows a mistake in the check.
  let hasAnswered = false;
  let hasPassed = false;
  let [next, extrasUntilMs] = [Promise.resolve(), -Infinity];
  const askExtra = () => checker.ask(service(), signal, true);
  while (!signal.aborted) {
    if (
      !hasPassed &&
      (await passesBefore(extrasUntilMs, askExtra, { clock, isStarting }, signal))
    ) {
      hasAnswered = true;
      conditions?.clear('CHECK_NOT_STARTED', election);
      trouble?.clear();
      if (!isAborted(signal)) onEarlyPass?.();
    }
    await next;
    if (isAborted(signal)) break;
    const askedAtMs = clock.nowMs();
    next = clock.sleep(checker.intervalMs, signal);
    const found = await checker.ask(service(), signal);
    // An extra check that takes as long as this one must not delay the next regular one.
    extrasUntilMs = askedAtMs + checker.intervalMs - (clock.nowMs() - askedAtMs);
    if (isAborted(signal)) break;
    hasPassed ||= found === undefined;
    if (found?.kind === 'not-started') {
      conditions?.set('CHECK_NOT_STARTED', { election, text: `the health check ${found.what}` });
      continue;
    }
    conditions?.clear('CHECK_NOT_STARTED', election);
    hasAnswered ||= found === undefined || (found.kind === 'failure' && found.isMistake !== true);
    timeouts = found?.kind === 'timeout' ? timeouts + 1 : 0;
    if (found === undefined) {
      [answers, failures] = [answers + 1, 0];
      if (answers >= answersNeeded) isFit = true;
    } else {
      const { detail, kind, what } = found;
      // Callers stop waiting for a service that hangs (P5.8). A refusal, a reset or an error is no
      // hang, because a service that drains fails in those ways while it still answers requests.
      const isHang = kind === 'own-timeout' || timeouts >= silencesMax;
      problem = new CheckError(`the health check ${what}`, detail, isHang);
      [answers, failures] = [0, failures + 1];
      const isExplicit = kind === 'failure' || kind === 'own-timeout';
      if (failures >= Math.max(failuresMax, isExplicit ? 1 : silencesMax)) isFit = false;
    }
    if (isFit) {
      answersNeeded = answersToReturn;
      trouble?.clear();
    } else if (problem !== undefined) {
      const warning =
        !hasAnswered &&
        `the check has returned neither true nor false since the start, so this elector does not lead in ${election}: ${problem.message}`;
      trouble?.report(problem, { warning });
    }
    yield isFit ? undefined : problem;
  }
  conditions?.clear('CHECK_NOT_STARTED', election);
}

/** Checks at the default pace, and returns whether a check that began before `untilMs` has passed. */
async function passesBefore(
  untilMs: number,
  askNow: () => Promise<FailedCheck | undefined>,
  { clock, isStarting }: Required<Pick<HealthContext, 'clock' | 'isStarting'>>,
  signal: AbortSignal,
): Promise<boolean> {
  const { intervalMs } = pace.health;
  while (!signal.aborted && clock.nowMs() + intervalMs < untilMs) {
    await clock.sleep(intervalMs, signal);
    if (!isAborted(signal) && isStarting() && (await askNow()) === undefined) return true;
  }
  return false;
}

export function checkerOf(
  check: HealthCheck,
  clock: Clock,
  { intervalMs, timeoutMs }: CheckPace,
): Checker {
  return {
    intervalMs,
    ask: async (service, signal) => {
      const late = clock.timeout(timeoutMs, signal);
      const found = await ask(check, service, late.signal, timeoutMs);
      // The limit runs on, so that it also aborts anything that a program's function has left open.
      // But limits that outlast the interval would pile up.
      if (timeoutMs > intervalMs) late[Symbol.dispose]();
      return found;
    },
  };
}

/** Elections with the same target share an extra check, or their number would multiply the load on a starting service. */
export function sharingExtraChecks(
  checker: Checker,
  targetOf: (service: CheckedService) => string,
): Checker {
  const running = new Map<string, ReturnType<Checker['ask']>>();
  return {
    intervalMs: checker.intervalMs,
    ask: (service, signal, isExtra = false) => {
      if (!isExtra) return checker.ask(service, signal);
      const target = targetOf(service);
      const finding =
        running.get(target) ?? checker.ask(service, signal).finally(() => running.delete(target));
      running.set(target, finding);
      return finding;
    },
  };
}

/** Asks all at once, at the pace of the first. The strongest evidence counts. */
export function allOf(...checkers: readonly [Checker, ...Checker[]]): Checker {
  return {
    intervalMs: checkers[0].intervalMs,
    ask: async (...asking) => {
      const found = await Promise.all(checkers.map((each) => each.ask(...asking)));
      return kinds.flatMap((kind) => found.filter((each) => each?.kind === kind))[0];
    },
  };
}

async function ask(
  check: HealthCheck,
  service: CheckedService,
  signal: AbortSignal,
  timeoutMs: number,
): Promise<FailedCheck | undefined> {
  try {
    const answering = Promise.resolve().then(() => check({ ...service, signal }));
    const answer = await untilAborted(answering, signal);
    if (answer === undefined) {
      return failedCheck(
        'timeout',
        signal.aborted ? `took longer than ${timeoutMs} ms` : 'returned nothing',
      );
    }
    return answer ? undefined : failedCheck('failure', 'returned false');
  } catch (error) {
    const trouble = describeTrouble(error);
    const kind = signal.aborted ? 'timeout' : kindOf(error);
    return { ...failedCheck(kind, `failed: ${trouble}`, trouble), isMistake: isMistake(error) };
  }
}

/** `fetch` throws a `TypeError` for a refused connection too, but gives it a cause. */
function isMistake(error: unknown): boolean {
  return (
    isInstance(error, ReferenceError) ||
    (isInstance(error, TypeError) && tryRead(() => error.cause) === undefined)
  );
}

function kindOf(error: unknown): FailedCheck['kind'] {
  if (isInstance(error, NoAnswer)) return 'inconclusive';
  // `fetch` throws the reason of `AbortSignal.timeout`, and `node:http` gives it as the cause.
  const isTimeout = tryRead(() => {
    const { name, cause } = error as Error;
    return name === 'TimeoutError' || (cause as Error | undefined)?.name === 'TimeoutError';
  });
  return isTimeout === true ? 'own-timeout' : 'failure';
}
