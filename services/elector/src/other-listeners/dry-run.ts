/**
 * Finds out whether a signal's listener would do anything, without letting it. V8 can run a function and abort it before
 * its first side effect, as it does for the previews of Node's REPL. The session is inside the process and opens no port.
 */
import type * as Inspector from 'node:inspector';
import { createRequire } from 'node:module';

/** Bun and Deno count listeners elsewhere, and might run the listener for real. */
export const isNode = !('bun' in process.versions || 'deno' in process.versions);

/** A listener that computes for longer than this is not idle. */
const timeoutMs = 1_000;
/** The inspector takes an expression, which can reach a function only through a global. */
const globalName = '__heraldDryRun';

/**
 * @param listed The signal's listeners, as `listener` is to see them.
 * @returns false if the listener has an effect or throws, or if the runtime cannot tell
 */
export function isIdle(
  signal: NodeJS.Signals,
  listener: NodeJS.SignalsListener,
  listed: readonly unknown[],
): boolean {
  const answer = runDry(signal, listener, () => listed);
  return answer !== undefined && answer.exceptionDetails === undefined;
}

/**
 * Whether a new call would reach its first count by another path than the call that is running. If
 * so, that call has changed something before it counted, and a dry run shows a second call.
 */
export function countsElsewhere(
  signal: NodeJS.Signals,
  listener: NodeJS.SignalsListener,
  path: readonly NodeJS.CallSite[],
): boolean {
  const answer = runDry(signal, listener, () => {
    throw new RangeError('counted');
  });
  // A listener that catches the error shows no path.
  if (answer?.result.className !== 'RangeError') return false;
  const frames = answer.exceptionDetails?.stackTrace?.callFrames ?? [];
  // The running call is beneath the inspector's frame. The inspector numbers lines and columns from 0.
  const places = frames
    .slice(
      0,
      frames.findIndex(({ url }) => url === 'node:inspector'),
    )
    .map((each) => [each.lineNumber + 1, each.columnNumber + 1].join());
  return path.some(
    (site) => !places.includes([site.getLineNumber(), site.getColumnNumber()].join()),
  );
}

/**
 * @param listed Called whenever `listener` looks at the signal's listeners.
 * @returns undefined if the runtime cannot run it
 */
function runDry(
  signal: NodeJS.Signals,
  listener: NodeJS.SignalsListener,
  listed: () => readonly unknown[],
): Inspector.Runtime.EvaluateReturnType | undefined {
  if (!isNode) return undefined;
  // `process.off` would uninstall the handler with the last listener, and a repeated signal would then kill the process.
  const events = Reflect.get(process, '_events') as object;
  const before = Object.getOwnPropertyDescriptor(events, signal);
  try {
    Object.defineProperty(events, signal, { get: listed, configurable: true });
    Reflect.set(globalThis, globalName, listener.bind(process, signal));
    return evaluateWithoutEffect(`void ${globalName}()`);
  } catch {
    // Node has no inspector under its permission model, and in some builds.
    return undefined;
  } finally {
    if (before) Object.defineProperty(events, signal, before);
    else Reflect.deleteProperty(events, signal);
    Reflect.deleteProperty(globalThis, globalName);
  }
}

function evaluateWithoutEffect(
  expression: string,
): Inspector.Runtime.EvaluateReturnType | undefined {
  // An import would fail at the start in a build without the inspector.
  const { Session } = createRequire(process.execPath)('node:inspector') as typeof Inspector;
  const session = new Session();
  const request = { expression, throwOnSideEffect: true, silent: true, timeout: timeoutMs };
  let result: Inspector.Runtime.EvaluateReturnType | undefined;
  session.connect();
  // Without this, an exception has no stack.
  session.post('Runtime.enable');
  // A session in the same thread answers before `post` returns.
  session.post('Runtime.evaluate', request, (error, answer) => {
    if (error === null) result = answer as typeof result;
  });
  session.disconnect();
  return result;
}
