/**
 * The clock of Herald's processes is CLOCK_MONOTONIC, which all processes of a machine share. `performance.now()`
 * starts at zero in each process, so its readings cannot be compared. Time limits are here too.
 */
import { onAbort } from './wait.ts';

/** Milliseconds of this machine's monotonic clock, comparable across its processes. */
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

/** Calls `then` after the delay. Returns a function that cancels the call. */
type StartTimer = (delayMs: number, then: () => void) => () => void;

/**
 * Returns a time limit that aborts after the delay, or when `signal` aborts. Unlike `AbortSignal.timeout`, it can be
 * cleared, and can run on another clock.
 */
export function timeLimit(
  delayMs: number,
  signal?: AbortSignal,
  startTimer: StartTimer = startProcessTimer,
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
  const cancel = startTimer(delayMs, () =>
    end(new DOMException(`timed out after ${delayMs} ms`, 'TimeoutError')),
  );
  if (signal !== undefined) stopFollowing = onAbort(signal, () => end(signal.reason));
  return { signal: late.signal, [Symbol.dispose]: dispose };
}

/** `setTimeout` fires at once for a longer delay. */
const timerMsMax = 2 ** 31 - 1;

/** Like `setTimeout`, for a delay of any length. Returns a function that cancels the call. */
export function startProcessTimer(delayMs: number, then: () => void): () => void {
  let timer: NodeJS.Timeout;
  const arm = (leftMs: number): void => {
    timer =
      leftMs > timerMsMax
        ? setTimeout(arm, timerMsMax, leftMs - timerMsMax)
        : setTimeout(then, leftMs);
  };
  arm(delayMs);
  return () => clearTimeout(timer);
}
