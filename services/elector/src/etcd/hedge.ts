/** Request hedging: a slow call is sent again while the first attempt is still pending, and the first response wins. */
import type { ElectorClock } from '../time/clock.ts';

/**
 * The hedging delay spans at least this many event loop iterations, because a round trip can take three in a busy
 * process.
 */
const turnsMin = 4;

interface Hedging {
  readonly clock: ElectorClock;
  /** With 0, all attempts start at once. */
  readonly delayMs: number;
  readonly isFinal: (error: unknown, index: number) => boolean;
}

/**
 * Starts the attempts `delayMs` apart. If one fails, all remaining attempts start at once. Otherwise, during a rolling
 * restart of etcd, a busy process could reach each member just as it goes down.
 *
 * @throws an error for which `isFinal` is true, or the first attempt's error once all attempts have failed
 */
export function hedge<Answer>(
  attempts: readonly (() => Promise<Answer>)[],
  { clock, delayMs, isFinal }: Hedging,
): Promise<Answer> {
  const started: Promise<Answer>[] = [];
  let [failedCount, isOver] = [0, false];
  let cancelTimer = (): void => undefined;
  return new Promise((resolve) => {
    const endWith = (outcome: Promise<Answer>): void => {
      isOver = true;
      cancelTimer();
      resolve(outcome);
    };
    // The delay is split into several timers, so a pause of this process uses up only one of them.
    const wait = (turnsLeft: number): void => {
      if (turnsLeft === 0 || delayMs === 0) startNext();
      else cancelTimer = clock.startTimer(delayMs / turnsMin, () => wait(turnsLeft - 1));
    };
    const startNext = (): void => {
      cancelTimer();
      const index = started.length;
      const attempt = isOver ? undefined : attempts[index]?.();
      if (attempt === undefined) return;
      if (started.push(attempt) < attempts.length) wait(turnsMin);
      attempt.then(
        () => endWith(attempt),
        (error: unknown) => {
          if (isFinal(error, index)) endWith(attempt);
          else if (++failedCount < attempts.length) attempts.forEach(startNext);
          else endWith(started[0] ?? attempt);
        },
      );
    };
    startNext();
  });
}
