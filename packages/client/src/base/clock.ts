/**
 * The client's monotonic clock and timers. They are passed in, so that tests can run the whole client in virtual time.
 * The wall clock is never used for them.
 */
import { firstOf } from '@herald/wire/wait';

/** Ends a timer that has not fired; does nothing otherwise. */
export type CancelTimer = () => void;

export interface Clock {
  /** Milliseconds since an arbitrary fixed point. The value never decreases. */
  nowMs(): number;
  /** Calls `callback` once, when `delayMs` have passed. */
  startTimer(delayMs: number, callback: () => void): CancelTimer;
}

/** The platform's monotonic clock. */
export const systemClock: Clock = {
  nowMs: () => performance.now(),
  startTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return () => {
      clearTimeout(timer);
    };
  },
};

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

export function sleep(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  return firstOf([(then) => clock.startTimer(delayMs, then)], signal);
}
