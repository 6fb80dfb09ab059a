/**
 * Time as the client sees it: a monotonic clock and timers, passed in, so that the whole client runs
 * under virtual time. No wall clock is read anywhere.
 */
import { onAbort } from './on-abort.ts';

/** Ends a timer that has not fired; does nothing otherwise. */
export type CancelTimer = () => void;

export interface Clock {
  /** Milliseconds from any fixed point; never goes back. */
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

/** A timer that is later than this was held up by this process, and not by the platform's rounding. */
const lateAfterMs = 20;
const excusesMax = 3;
const excuseMaxMs = 1_000;

/**
 * P13.3: a timer that judges others. If it fires late, this process was paused or busy, and answers may wait in its
 * sockets. It then waits again for as long, a few times at most.
 */
export function startPatientTimer(
  clock: Clock,
  delayMs: number,
  callback: () => void,
): CancelTimer {
  let cancel: CancelTimer;
  const wait = (forMs: number, excusesLeft: number): void => {
    const dueMs = clock.nowMs() + forMs;
    cancel = clock.startTimer(forMs, () => {
      const lateMs = clock.nowMs() - dueMs;
      if (lateMs < lateAfterMs || excusesLeft === 0) callback();
      else wait(Math.min(lateMs, excuseMaxMs), excusesLeft - 1);
    });
  };
  wait(Math.max(0, delayMs), excusesMax);
  return () => {
    cancel();
  };
}

/** Resolves when `delayMs` have passed or `signal` aborts, whichever comes first. */
export function sleep(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) {
      resolve();
      return;
    }
    const cancelTimer = clock.startTimer(delayMs, () => {
      stopListening();
      resolve();
    });
    const stopListening = onAbort(signal, () => {
      cancelTimer();
      resolve();
    });
  });
}
