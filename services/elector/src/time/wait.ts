/**
 * Helpers that wait for events and can be aborted by a signal. `clock.ts` has the waits for time.
 */

/** Settles like `promise`, or resolves to undefined if `signal` aborts first. */
export function untilAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      resolve(undefined);
    };
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    promise.then(resolve, reject).finally(() => {
      signal.removeEventListener('abort', abort);
    });
  });
}

/** Avoids TypeScript's narrowing, which does not see that a signal can abort during an `await`. */
export function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

/**
 * Resolves when one of the sources calls back, or when `signal` aborts. It leaves no listener behind.
 *
 * @param sources Each starts to listen, and returns a function that stops it. None may call back at once.
 */
export function firstOf(
  sources: readonly ((then: () => void) => () => void)[],
  signal?: AbortSignal,
): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      for (const stop of stops) stop();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const stops = sources.map((listen) => listen(end));
    signal?.addEventListener('abort', end);
  });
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
