/**
 * Finds out whether the other listeners of a signal leave it to Herald to end the process.
 *
 * Some listeners end the process only if they are alone. They see Herald's listener and do nothing,
 * so Herald must pass the signal on. No runtime marks them, but all runtimes show their source. The
 * patterns are narrow, because a wrong match would cut a program's clean-up. Any other listener is
 * the program's own handler, which ends the process when it is ready.
 *
 * Rule P12.6: Herald leaves the end of the process to a program's own signal handler. But some listeners, such as that
 * of `signal-exit`, end the process only if they are the only listener. Herald recognises them by their source. After
 * its hand-over, it raises the signal again only if every other listener is of that kind, and only after the electors
 * of an earlier Herald have closed. This holds in Node, `tsx`, Bun and Deno.
 *
 * Such a listener is `signal-exit`, an earlier Herald, one that begins with
 * `if (process.listenerCount(signal) > 1) return;`, or one that compares that count and then calls `process.exit` or
 * `process.kill` without a callback or `await`.
 */

/** Matches `process.listenerCount(signal)` and `process.listeners('SIGTERM').length`. */
const count = String.raw`process\.(?:listenerCount|listeners|rawListeners)\((?:[\w$]+|.SIG\w+.)\)(?:\.length)?\s*`;

const ofSignalExit = /\.listeners\(.*\bcount\b.*\(.exit.,\s*null\b.*\.kill\(/s;
const endsIfAlone = new RegExp(
  String.raw`${count}[<>=!].*(?:\.kill\(process\.pid|process\.exit\()`,
  's',
);
const continuesLater = /\{.*(?:=>|\bfunction\b|\bawait\b|\.then\()/s;
const returnsUnlessAlone = new RegExp(
  String.raw`^[^{]*\{\s*if\s*\(${count}>\s*1\)[\s{]*return\s*[;}]`,
);
/** Herald 0.1 and 0.2, whose listener loses its name if it is minified. Later releases share this build's listener. */
const ofEarlyHerald = new RegExp(
  String.raw`^(?=.*(?:function closeAll|Promise\.all\(\[\.\.\.)).*=\s*${count}>\s*1;`,
  's',
);

/** Bun does not report the removal of a signal's listener, so Herald has to look for it. */
const pollMs = 20;

/**
 * Call this function after the hand-over.
 *
 * @param others The other listeners that got the signal.
 * @param then Called if none of them is the program's own handler, once the electors of an early
 *   Herald have closed too.
 */
export function whenLeftToHerald(
  signal: NodeJS.Signals,
  others: readonly NodeJS.SignalsListener[],
  then: () => void,
): void {
  const isListening = (listener: NodeJS.SignalsListener): boolean =>
    process.listeners(signal).includes(listener);
  const heralds = others.filter((listener) => ofEarlyHerald.test(String(listener)));
  const isLeft = others.every(
    (listener) =>
      heralds.includes(listener) || actsOnlyAlone(String(listener), isListening(listener)),
  );
  // An early Herald removes its listener when its electors have closed.
  if (isLeft) when(() => !heralds.some(isListening), then);
}

/** @param isListening False after `once`. Such a listener did not count itself, so it took Herald's for its own. */
function actsOnlyAlone(source: string, isListening: boolean): boolean {
  return (
    ofSignalExit.test(source) ||
    (endsIfAlone.test(source) && !continuesLater.test(source)) ||
    (returnsUnlessAlone.test(source) && isListening)
  );
}

/** Waits for a condition without keeping the process alive. */
function when(holds: () => boolean, then: () => void): void {
  const check = (): void => {
    if (!holds()) return;
    clearInterval(timer);
    process.off('beforeExit', check);
    then();
  };
  const timer = setInterval(check, pollMs).unref();
  process.on('beforeExit', check);
  check();
}
