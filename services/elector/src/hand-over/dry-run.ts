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
  if (!isNode) return false;
  // `process.off` would uninstall the handler with the last listener, and a repeated signal would then kill the process.
  const events = Reflect.get(process, '_events') as Record<string, unknown>;
  const before = events[signal];
  let hasReturned = false;
  try {
    events[signal] = listed;
    Reflect.set(globalThis, globalName, listener.bind(process, signal));
    hasReturned = returnsWithoutEffect(`void ${globalName}()`);
  } catch {
    // Node has no inspector under its permission model, and in some builds.
  } finally {
    events[signal] = before;
    Reflect.deleteProperty(globalThis, globalName);
  }
  return hasReturned;
}

function returnsWithoutEffect(expression: string): boolean {
  // An import would fail at the start in a build without the inspector.
  const { Session } = createRequire(process.execPath)('node:inspector') as typeof Inspector;
  const session = new Session();
  const request = { expression, throwOnSideEffect: true, silent: true, timeout: timeoutMs };
  let hasReturned = false;
  session.connect();
  // A session in the same thread answers before `post` returns.
  session.post('Runtime.evaluate', request, (error, answer) => {
    hasReturned = error === null && answer !== undefined && !('exceptionDetails' in answer);
  });
  session.disconnect();
  return hasReturned;
}
