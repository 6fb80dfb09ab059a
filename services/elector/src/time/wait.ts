/** What the elector's loops wait for. `clock.ts` has the waits for time. */
import { firstOf } from '@herald/wire/wait';

/** Avoids TypeScript's narrowing, which does not see that a signal can abort during an `await`. */
export function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

/** Lets async code wait for "something changed". `Clock.sleep` can wait for it, too. */
export class Changes {
  readonly #listeners = new Set<() => void>();

  notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  /** Calls `then` at each change, until the returned function is called. */
  readonly listen = (then: () => void): (() => void) => {
    this.#listeners.add(then);
    return () => void this.#listeners.delete(then);
  };

  /** Resolves at the next change after this call, or when `signal` aborts. */
  next(signal?: AbortSignal): Promise<void> {
    return firstOf([this.listen], signal);
  }
}

/** Runs async functions that share state one at a time, in the order in which they were queued. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();

  take<T>(act: () => Promise<T>): Promise<T> {
    const acting = this.#last.then(act);
    this.#last = acting.catch(() => undefined);
    return acting;
  }
}
