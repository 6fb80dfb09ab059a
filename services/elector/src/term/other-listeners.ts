/**
 * Finds out whether the other listeners of a signal leave it to Herald to end the process.
 *
 * Some listeners end the process only if they are alone, as those of `signal-exit` and of earlier
 * builds of Herald do. They see Herald's listener and do nothing, so Herald must pass the signal
 * on. A program's own handler ends the process when it is ready, so Herald must not. Node cannot
 * tell the two kinds apart. But a listener of the first kind has to count the signal's listeners,
 * and Herald can observe that while Node calls the listener.
 */
import { createHook } from 'node:async_hooks';

const countingMethods = ['listenerCount', 'listeners', 'rawListeners'] as const;

/**
 * Call this function at the end of the signal's first listener.
 *
 * @param others The listeners that Node is about to call.
 * @param then Called if all of `others` have counted the signal's listeners, once the promises that
 *   they created have settled.
 */
export function whenLeftToHerald(
  signal: NodeJS.Signals,
  others: readonly unknown[],
  then: () => void,
): void {
  if (others.length === 0) {
    then();
    return;
  }
  const stopCounting = watchCounting(signal);
  const promises = watchPromises();
  process.nextTick(() => {
    const begun = promises.seal();
    if (stopCounting() < others.length) {
      promises.stop();
      return;
    }
    // A handler may count the listeners only to log the number, and then clean up, so wait for its
    // promises. Earlier versions of Herald create promises that never settle, but they remove their
    // listener when their electors have closed.
    void Promise.race([begun, untilRemoved(signal, others)])
      .then(promises.stop)
      .then(then);
  });
}

function untilRemoved(signal: NodeJS.Signals, listeners: readonly unknown[]): Promise<void> {
  return new Promise((resolve) => {
    process.on('removeListener', function onRemoved(event: unknown, listener: unknown) {
      if (event !== signal || !listeners.includes(listener)) return;
      process.off('removeListener', onRemoved);
      resolve();
    });
  });
}

/** @returns a function that ends the watch, and returns how many listeners have counted */
function watchCounting(signal: NodeJS.Signals): () => number {
  const counters = new Set<string>();
  const restorers = countingMethods.map((name) => {
    const own = Object.getOwnPropertyDescriptor(process, name);
    const method = Reflect.get(process, name) as (...args: unknown[]) => unknown;
    const watched = (...args: unknown[]): unknown => {
      const listener = args[0] === signal ? callingListener(watched) : undefined;
      if (listener !== undefined) counters.add(listener);
      return method.apply(process, args);
    };
    Object.defineProperty(process, name, { value: watched, configurable: true, writable: true });
    return () =>
      own ? Reflect.defineProperty(process, name, own) : Reflect.deleteProperty(process, name);
  });
  return () => {
    for (const restore of restorers) restore();
    return counters.size;
  };
}

/**
 * Identifies the listener that has called `method`, so that one which counts twice is not taken for
 * two listeners. Undefined if Node itself counts, as it does in its own listener of
 * `removeListener`.
 */
function callingListener(method: (...args: unknown[]) => unknown): string | undefined {
  const frames = framesBelow(method);
  const isNodes = (frame: NodeJS.CallSite): boolean =>
    frame.getFileName()?.startsWith('node:') === true;
  const emitAt = frames.findIndex((frame) => isNodes(frame) && frame.getFunctionName() === 'emit');
  const listener = frames.slice(0, Math.max(0, emitAt)).findLast((frame) => !isNodes(frame));
  return (
    listener &&
    [
      listener.getFileName(),
      listener.getEnclosingLineNumber(),
      listener.getEnclosingColumnNumber(),
    ].join(':')
  );
}

function framesBelow(method: (...args: unknown[]) => unknown): readonly NodeJS.CallSite[] {
  const before = {
    prepareStackTrace: Reflect.get(Error, 'prepareStackTrace'),
    stackTraceLimit: Error.stackTraceLimit,
  };
  const holder: { stack?: unknown } = {};
  // With `--frozen-intrinsics` these fail, and no listener is detected as counting.
  Reflect.set(Error, 'prepareStackTrace', (_: Error, frames: NodeJS.CallSite[]) => frames);
  Reflect.set(Error, 'stackTraceLimit', Infinity);
  Error.captureStackTrace(holder, method);
  const { stack } = holder;
  for (const [name, value] of Object.entries(before)) Reflect.set(Error, name, value);
  return Array.isArray(stack) ? (stack as NodeJS.CallSite[]) : [];
}

interface PromiseWatch {
  /** Stops tracking new promises. Resolves when the tracked ones have settled. */
  readonly seal: () => Promise<void>;
  readonly stop: () => void;
}

function watchPromises(): PromiseWatch {
  const pending = new Set<number>();
  let onSettled: (() => void) | undefined;
  let isSealed = false;
  const hook = createHook({
    init: (id, type) => {
      if (type === 'PROMISE' && !isSealed) pending.add(id);
    },
    promiseResolve: (id) => {
      if (pending.delete(id) && pending.size === 0) onSettled?.();
    },
  }).enable();
  return {
    seal: () => {
      isSealed = true;
      return pending.size === 0
        ? Promise.resolve()
        : new Promise((resolve) => (onSettled = resolve));
    },
    stop: () => void hook.disable(),
  };
}
