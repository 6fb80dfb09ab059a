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

/** Lets async code wait for "something changed" without events: one promise, replaced at each change. */
export class Changes {
  #next = newDeferred();

  notify(): void {
    const { resolve } = this.#next;
    this.#next = newDeferred();
    resolve();
  }

  /** Resolves at the next change after this call, or when `signal` aborts. */
  next(signal?: AbortSignal): Promise<void> {
    const { promise } = this.#next;
    return signal === undefined ? promise : untilAborted(promise, signal);
  }
}

/** Lets calls that share state take turns, in the order in which they were made. */
export class Turns {
  #last: Promise<unknown> = Promise.resolve();

  take<T>(act: () => Promise<T>): Promise<T> {
    const acting = this.#last.then(act);
    this.#last = acting.catch(() => undefined);
    return acting;
  }
}

interface Deferred {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
}

function newDeferred(): Deferred {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
