/**
 * Clocks, timers and time limits. Code takes its `Clock` as an argument, so that tests and the simulator can run it in
 * virtual time. `lease-clock.ts` has the time that leases count in, and `wait.ts` the waits that need no clock.
 */
import { firstOf, onAbort } from './wait.ts';

/** Ends a timer that has not fired; does nothing otherwise. */
export type CancelTimer = () => void;

export interface Clock {
  /** Milliseconds since an arbitrary fixed point. The value never decreases. */
  nowMs(): number;
  /** Calls `callback` once, when `delayMs` have passed. */
  startTimer(delayMs: number, callback: () => void): CancelTimer;
}

/** `setTimeout` fires at once for a longer delay. */
const timerMsMax = 2 ** 31 - 1;

/** The platform's monotonic clock. */
export const systemClock: Clock = {
  nowMs: () => performance.now(),
  startTimer(delayMs, callback) {
    let timer: NodeJS.Timeout;
    const arm = (leftMs: number): void => {
      timer =
        leftMs > timerMsMax
          ? setTimeout(arm, timerMsMax, leftMs - timerMsMax)
          : setTimeout(callback, leftMs);
    };
    arm(delayMs);
    return () => clearTimeout(timer);
  },
};

/** Reads CLOCK_MONOTONIC, which all processes of a machine share. `performance.now()` starts at zero in each. */
export function monotonicNowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** The time of day, for dates and gRPC's deadlines. It can jump, so no lease may depend on it (P1). */
// eslint-disable-next-line no-restricted-syntax -- the one place that reads it
export const timeOfDayMs = (): number => new Date().getTime();

/** A time limit. Disposing it clears its timer, and leaves its signal as it is. */
export interface Timeout extends Disposable {
  readonly signal: AbortSignal;
}

/**
 * Returns a time limit that aborts after the delay, or when `signal` aborts. Unlike `AbortSignal.timeout`, it can be
 * cleared, and can run on another clock.
 */
export function timeLimit(
  delayMs: number,
  signal?: AbortSignal,
  clock: Pick<Clock, 'startTimer'> = systemClock,
): Timeout {
  const late = new AbortController();
  let stopFollowing = (): void => undefined;
  const dispose = (): void => {
    cancel();
    stopFollowing();
  };
  const end = (reason: unknown): void => {
    dispose();
    late.abort(reason);
  };
  const cancel = clock.startTimer(delayMs, () =>
    end(new DOMException(`timed out after ${delayMs} ms`, 'TimeoutError')),
  );
  if (signal !== undefined) stopFollowing = onAbort(signal, () => end(signal.reason));
  return { signal: late.signal, [Symbol.dispose]: dispose };
}

/** Resolves after the delay, or as soon as `signal` aborts. */
export function sleep(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  return firstOf([(then) => clock.startTimer(delayMs, then)], signal);
}

/** A timer that fires this late was delayed by a pause of this process, not by the platform's rounding. */
const lateAfterMs = 20;
const extensionsMax = 3;
const extensionMaxMs = 1_000;

/**
 * P13.3: a timer for waiting on another process. If the timer fires late, our own process was
 * paused or busy, and the answer may already be in our socket. So the timer waits again for as long
 * as it was late. It does this a few times at most.
 */
export function startStallTolerantTimer(
  clock: Clock,
  delayMs: number,
  callback: () => void,
): CancelTimer {
  let cancel: CancelTimer;
  const wait = (forMs: number, extensionsLeft: number): void => {
    const dueMs = clock.nowMs() + forMs;
    cancel = clock.startTimer(forMs, () => {
      const lateMs = clock.nowMs() - dueMs;
      if (lateMs < lateAfterMs || extensionsLeft === 0) callback();
      else wait(Math.min(lateMs, extensionMaxMs), extensionsLeft - 1);
    });
  };
  wait(Math.max(0, delayMs), extensionsMax);
  return () => {
    cancel();
  };
}
