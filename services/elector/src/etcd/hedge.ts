/** Hedging: a call that is late is sent again beside the first attempt, and the first answer counts. */
import type { Clock } from '../time/clock.ts';

/** An answer needs up to three turns of a busy event loop to leave, arrive and be read. */
const turnsMin = 4;

interface Hedging {
  readonly clock: Clock;
  /** With 0, all attempts start at once. */
  readonly delayMs: number;
  /** Whether the error of the attempt with this index ends the call. */
  readonly isFinal: (error: unknown, index: number) => boolean;
}

/**
 * Starts each attempt when the one before it is late, and all of them when one has failed. A busy
 * process that dialled them in turn could follow a rolling restart from one member to the next.
 *
 * @throws a final error, or else that of the first attempt once all have failed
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
      else cancelTimer = clock.after(delayMs / turnsMin, () => wait(turnsLeft - 1));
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
