/** Clocks, time limits and waits. The lease clock has its own entry, because loading it measures the clocks. */
export {
  monotonicNowMs,
  sleep,
  startStallTolerantTimer,
  systemClock,
  timeLimit,
  timeOfDayMs,
  type CancelTimer,
  type Clock,
  type Timeout,
} from './clock.ts';
export {
  abort,
  aborted,
  Changes,
  firstOf,
  isAborted,
  onAbort,
  SerialQueue,
  untilAborted,
} from './wait.ts';
