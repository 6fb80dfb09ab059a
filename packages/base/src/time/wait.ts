/** Waits for signals, changes and turns. `clock.ts` has the waits for time. */

interface Listening {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

/**
 * Callbacks share one listener. Otherwise Node would warn of a leak when many calls use one signal, such as that of the
 * process.
 */
const listeningTo = new WeakMap<AbortSignal, Listening>();

/**
 * Calls `callback` once when `signal` aborts, or immediately if it has already aborted.
 *
 * @returns A function that removes the callback.
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  if (signal.aborted) {
    callback();
    return () => undefined;
  }
  const { callbacks, listener } = listeningTo.get(signal) ?? listenTo(signal);
  // Each call adds a new wrapper to the set, so that the same callback can be registered twice.
  const entry = (): void => callback();
  callbacks.add(entry);
  return () => {
    if (!callbacks.delete(entry) || callbacks.size > 0) return;
    // Node keeps a combined signal in memory for as long as it has a listener.
    signal.removeEventListener('abort', listener);
    listeningTo.delete(signal);
  };
}

function listenTo(signal: AbortSignal): Listening {
  const callbacks = new Set<() => void>();
  const listener = (): void => {
    for (const callback of callbacks) callback();
  };
  listeningTo.set(signal, { callbacks, listener });
  signal.addEventListener('abort', listener, { once: true });
  return { callbacks, listener };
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
      resolve();
    };
    const stops = sources.map((listen) => listen(end));
    if (signal !== undefined) stops.push(onAbort(signal, end));
  });
}

export function aborted(signal: AbortSignal): Promise<void> {
  return firstOf([], signal);
}

/** Settles like `promise`, or resolves to undefined if `signal` aborts first. */
export function untilAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    promise.then(resolve, reject).finally(onAbort(signal, () => resolve(undefined)));
  });
}

/**
 * A shared value for `signal.reason` where no code reads it. By default, each abort creates an error with a stack
 * trace.
 */
const noLongerNeeded = new Error('no longer needed');

export function abort(controller: AbortController): void {
  controller.abort(noLongerNeeded);
}

/** Avoids TypeScript's narrowing, which does not see that a signal can abort during an `await`. */
export function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

/** Lets async code wait for "something changed". */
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
