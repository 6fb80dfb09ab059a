/**
 * Decides what the result of one health check means. Pure: `health.ts` runs the checks.
 *
 * An explicit failure counts at once, unless the checker tolerates more. A timeout can be the fault of this process, so
 * only several in a row count. An unhealthy service has to pass several checks, so that a flapping service does not
 * move the leadership each time.
 *
 * If the check interval is long, *extra* checks run between the regular checks while a service starts. A passing extra
 * check makes the service healthy, with the usual failure tolerance. But it does not end the startup phase, because it
 * may have reached a temporary server, such as the one that a database runs on its first start.
 */
import { pace } from '../config.ts';

/** The kinds of failed check, ordered from the strongest evidence that the service is broken to no evidence. */
export const kinds = ['failure', 'own-timeout', 'timeout', 'inconclusive', 'not-started'] as const;

export interface FailedCheck {
  readonly kind: (typeof kinds)[number];
  /** The text that follows "the health check " in messages. */
  readonly what: string;
  /** `what` with the check's own words, for the log and for operators. */
  readonly full: string;
  readonly isMistake?: boolean;
}

/** `extra-pass` is a passing extra check. A failing extra check is ignored, so it produces no result. */
export type CheckResult = FailedCheck | { readonly kind: 'pass' } | { readonly kind: 'extra-pass' };

export interface Health {
  readonly isHealthy: boolean;
  /** A regular check has passed. */
  readonly hasStarted: boolean;
  /**
   * Whether the check has ever passed or failed explicitly, which shows that the check itself works. A thrown error
   * counts (a database may refuse connections for a long time), unless it indicates a bug in the check.
   */
  readonly hasAnswered: boolean;
  readonly passesInRow: number;
  readonly failuresInRow: number;
  readonly timeoutsInRow: number;
  readonly lastFailure: Pick<FailedCheck, 'full' | 'what'> & { readonly isHang: boolean };
}

export const unchecked: Health = {
  isHealthy: false,
  hasStarted: false,
  hasAnswered: false,
  passesInRow: 0,
  failuresInRow: 0,
  timeoutsInRow: 0,
  lastFailure: { what: 'has not run', full: 'has not run', isHang: false },
};

/** @param failuresMax The number of consecutive failed checks that make a service unhealthy. */
export function afterCheck(health: Health, result: CheckResult, failuresMax = 1): Health {
  const { answersToReturn, silencesMax } = pace.health;
  if (result.kind === 'not-started') return health;
  if (result.kind === 'pass' || result.kind === 'extra-pass') {
    const passesInRow = health.passesInRow + 1;
    return {
      ...health,
      isHealthy: health.isHealthy || !health.hasStarted || passesInRow >= answersToReturn,
      hasStarted: health.hasStarted || result.kind === 'pass',
      hasAnswered: true,
      passesInRow,
      failuresInRow: 0,
      timeoutsInRow: 0,
    };
  }
  const { full, isMistake = false, kind, what } = result;
  const failuresInRow = health.failuresInRow + 1;
  const timeoutsInRow = kind === 'timeout' ? health.timeoutsInRow + 1 : 0;
  const isExplicit = kind === 'failure' || kind === 'own-timeout';
  const isTolerated = failuresInRow < Math.max(failuresMax, isExplicit ? 1 : silencesMax);
  // Callers stop waiting for a service that hangs (P5.8). A refusal, a reset or an error does not count as a hang,
  // because a service that drains fails in those ways while it still answers requests.
  const isHang = kind === 'own-timeout' || timeoutsInRow >= silencesMax;
  return {
    isHealthy: health.isHealthy && isTolerated,
    hasStarted: health.hasStarted,
    hasAnswered: health.hasAnswered || (kind === 'failure' && !isMistake),
    passesInRow: 0,
    failuresInRow,
    timeoutsInRow,
    lastFailure: { what, full, isHang },
  };
}

/** A command under `herald run` gets calls while it is ready, and is killed when it has failed. */
export type CommandState = 'starting' | 'ready' | 'failed';

/** @param isOverdue Whether `--start-timeout` has passed. */
export function commandState(health: Health, isOverdue: boolean): CommandState {
  if (!health.isHealthy) return health.hasStarted || isOverdue ? 'failed' : 'starting';
  return health.hasStarted || health.failuresInRow === 0 ? 'ready' : 'starting';
}
