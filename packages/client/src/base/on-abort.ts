/**
 * Lets many callbacks share one listener on an abort signal. Otherwise Node would warn of a leak when many calls use
 * the same signal, such as that of the whole process.
 */
const callbacksOf = new WeakMap<AbortSignal, Set<() => void>>();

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
  const callbacks = callbacksOf.get(signal) ?? listenTo(signal);
  // Each call adds a new wrapper to the set, so that the same callback can be registered twice.
  const entry = (): void => {
    callback();
  };
  callbacks.add(entry);
  return () => {
    callbacks.delete(entry);
  };
}

function listenTo(signal: AbortSignal): Set<() => void> {
  const callbacks = new Set<() => void>();
  callbacksOf.set(signal, callbacks);
  const runCallbacks = (): void => {
    for (const callback of callbacks) callback();
  };
  signal.addEventListener('abort', runCallbacks, { once: true });
  return callbacks;
}

/**
 * A shared value for `signal.reason` where no code reads it. By default, each abort creates an error with a stack
 * trace.
 */
const noLongerNeeded = new Error('no longer needed');

export function abort(controller: AbortController): void {
  controller.abort(noLongerNeeded);
}
