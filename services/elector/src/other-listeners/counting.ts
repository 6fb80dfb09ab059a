/**
 * Watches which listeners of a signal count that signal's listeners while the runtime calls them. The runtime does not
 * report where one listener ends and the next begins, so the stack tells them apart.
 */
import { runInNewContext } from 'node:vm';

/** In Deno, some of Node's modules are named `ext:`. */
const isOfProgram = (site: NodeJS.CallSite): boolean =>
  !/^(?:node|ext):/.test(site.getFileName() ?? '');

let stopWatching = (): void => undefined;

/**
 * Call this function from the signal's first listener, `own`.
 *
 * @param then Called inside the last of `expected` listeners, at its first count, if all of them count. It gets the
 *   program's calls that have led to that count.
 */
export function whenAllCount(
  signal: NodeJS.Signals,
  own: NodeJS.SignalsListener,
  expected: number,
  then: (path: readonly NodeJS.CallSite[]) => void,
): void {
  stopWatching();
  const runtimeDepth = callersOf(own).length;
  const count = process.listenerCount.bind(process);
  const counters = new Set<string>();

  const restorers = ['listenerCount', 'listeners', 'rawListeners'].map((name) => {
    const before = Object.getOwnPropertyDescriptor(process, name);
    const method = Reflect.get(process, name) as (...args: unknown[]) => unknown;
    const value = (...args: unknown[]): unknown => {
      const result = method.apply(process, args);
      if (args[0] !== signal) return result;
      const callers = callersOf(value);
      const path = callers.slice(0, callers.length - runtimeDepth).filter(isOfProgram);
      // The runtime itself counts when it removes a listener.
      const isAsked = callers[0]?.getFunctionName() === 'getEventListeners';
      if (path[0] !== callers[isAsked ? 1 : 0]) return result;
      // Listeners of one source that were added with `once` differ in how many are left.
      if (counters.add(`${definitionOf(path.at(-1))} ${count(signal)}`).size === expected) {
        stopWatching();
        then(path);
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

/** Bun has no enclosing position. */
function definitionOf(site: Partial<NodeJS.CallSite> | undefined): string {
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
