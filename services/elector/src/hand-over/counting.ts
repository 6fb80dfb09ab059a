/**
 * Watches which listeners of a signal count that signal's listeners while the runtime calls them. The runtime does not
 * report where one listener ends and the next begins, so the stack tells them apart.
 */
import { runInNewContext } from 'node:vm';

/** In Deno, some of Node's modules are named `ext:`. */
const ofRuntime = /^(?:node|ext):/;

let stopWatching = (): void => undefined;

/**
 * Call this function from the signal's first listener, `own`.
 *
 * @param then Called inside the last of `expected` listeners, at its first count, if all of them count.
 */
export function whenAllCount(
  signal: NodeJS.Signals,
  own: NodeJS.SignalsListener,
  expected: number,
  then: () => void,
): void {
  stopWatching();
  const runtimeDepth = callersOf(own).length;
  const counters = new Set<string>();

  const restorers = ['listenerCount', 'listeners', 'rawListeners'].map((name) => {
    const before = Object.getOwnPropertyDescriptor(process, name);
    const method = Reflect.get(process, name) as (...args: unknown[]) => unknown;
    const value = (...args: unknown[]): unknown => {
      const result = method.apply(process, args);
      if (args[0] !== signal) return result;
      const callers = callersOf(value);
      const listener = listenerAmong(callers.slice(0, callers.length - runtimeDepth));
      if (listener !== undefined && counters.add(listener).size === expected) {
        stopWatching();
        then();
      }
      return result;
    };
    Reflect.defineProperty(process, name, { value, configurable: true, writable: true });
    return (): boolean =>
      before
        ? Reflect.defineProperty(process, name, before)
        : Reflect.deleteProperty(process, name);
  });
  stopWatching = () => {
    for (const restore of restorers.splice(0)) restore();
  };
  process.nextTick(stopWatching);
}

/** @returns where the outermost function is defined, unless it is the runtime that counts, as it does to remove a listener */
function listenerAmong(callers: readonly NodeJS.CallSite[]): string | undefined {
  const isOfProgram = (site: NodeJS.CallSite): boolean => !ofRuntime.test(site.getFileName() ?? '');
  if (callers[0] === undefined || !isOfProgram(callers[0])) return undefined;
  // Bun has no enclosing position.
  const site: Partial<NodeJS.CallSite> | undefined = callers.findLast(isOfProgram);
  return [
    site?.getFileName?.(),
    site?.getFunctionName?.(),
    site?.getEnclosingLineNumber?.(),
    site?.getEnclosingColumnNumber?.(),
  ].join();
}

/** @returns the innermost first */
function callersOf(callee: (...args: never[]) => unknown): readonly NodeJS.CallSite[] {
  // `--frozen-intrinsics` leaves another context's `Error` alone.
  const errors = Object.isFrozen(Error) ? (runInNewContext('Error') as ErrorConstructor) : Error;
  const swap = (name: string, value: unknown): (() => boolean) => {
    const before: unknown = Reflect.get(errors, name);
    Reflect.set(errors, name, value);
    return () => Reflect.set(errors, name, before);
  };
  const restorers = [
    swap('stackTraceLimit', Infinity),
    swap('prepareStackTrace', (_: unknown, sites: NodeJS.CallSite[]) => sites),
  ];
  const trace = new errors();
  errors.captureStackTrace(trace, callee);
  const sites: unknown = trace.stack;
  for (const restore of restorers) restore();
  return Array.isArray(sites) ? (sites as NodeJS.CallSite[]) : [];
}
