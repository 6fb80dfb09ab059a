/**
 * Finds out whether the other listeners of a signal leave it to Herald to end the process.
 *
 * Rule P12.6: Herald leaves the end of the process to a program's own signal handler. But some listeners, such as that
 * of `signal-exit`, end the process only if they are the only listener. After its hand-over, Herald raises the signal
 * again only if every other listener is of that kind, and only after the electors of an earlier Herald have closed.
 *
 * In Node and `tsx`, two dry runs show such a listener however it is spelt: it has no effect beside Herald's listener,
 * and has one alone. So it has begun no clean-up that could be cut, and can be called again.
 *
 * A dry run shows nothing in Bun and Deno, or if the listener logs, contains `await`, or reads an imported or exported
 * variable of an ES module: V8 takes these for effects. For these cases there are patterns of source, which are narrow
 * because a wrong match would cut a clean-up. They match `signal-exit`, an earlier Herald, the hook of Prisma 4 (in
 * Node), a listener that begins with `if (process.listenerCount(signal) > 1) return;`, and one that compares that count
 * and then calls `process.exit` or `process.kill` without a callback or `await`.
 */
import { isIdle, isNode } from './dry-run.ts';

type Listener = NodeJS.SignalsListener;
/** A listener, or the wrapper that `once` puts around it. */
export type RawListener = Listener & { readonly listener?: Listener };

/** What a listener does with a signal that Herald's listener has got too. */
type Kind =
  /** It closes its electors, and then removes itself. */
  | 'early-herald'
  /** Alone, it would have ended the process before it returned. */
  | 'ends-alone'
  /** It has cleaned up when its promise resolves. Alone, it would then have ended the process. */
  | 'ends-last'
  /** Alone, it would have begun its clean-up. */
  | 'begins-alone'
  /** It is taken for the program's own handler. */
  | 'unknown';

interface Other {
  readonly listener: Listener;
  readonly raw: RawListener;
  readonly kind: Kind;
}

/** What Herald does after the hand-over. */
export interface Ending {
  /**
   * @param emit Calls the listeners again, and returns whether there were any.
   * @param mayCleanUp Whether a listener may then begin a clean-up that outlasts its call.
   */
  onLeft(emit: () => boolean, mayCleanUp: boolean): void;
  /** A listener that counts listeners is taken for the program's own handler, so nobody may end the process. */
  onDoubt(): void;
}

/** Matches `process.listenerCount(signal)` and `process.listeners('SIGTERM').length`. */
const count = String.raw`process\.(?:listenerCount|listeners|rawListeners)\((?:[\w$]+|.SIG\w+.)\)(?:\.length)?\s*`;

const ofSignalExit = /\.listeners\(.*\bcount\b.*\(.exit.,\s*null\b.*\.kill\(/s;
const endsIfAlone = new RegExp(
  String.raw`${count}[<>=!].*(?:\.kill\(process\.pid|process\.exit\()`,
  's',
);
const continuesLater = /\{.*(?:=>|\bfunction\b|\bawait\b|\.then\()/s;
const returnsUnlessAlone = new RegExp(
  String.raw`^[^{]*\{(?:\s|//.*\n|/\*(?:(?!\*/)[^])*\*/)*if\s*\(${count}>\s*1\)[\s{]*return\s*[;}]`,
);
/** The hook of Prisma 4 cleans up, and exits in its last statement if no listener is left. */
const endsLastIfAlone = new RegExp(
  String.raw`^async\b(?!.*\breturn\b).*[;,}]\s*(?:\w+\s*&&\s*|if\s*\()?${count}===\s*0\s*(?:&&|\))\s*process\.exit\(\w*\);?\s*\}$`,
  's',
);
/** Herald 0.1 and 0.2, whose listener loses its name if it is minified. Later releases share this build's listener. */
const ofEarlyHerald = new RegExp(
  String.raw`^(?=.*(?:function closeAll|Promise\.all\(\[\.\.\.)).*=\s*${count}>\s*1;`,
  's',
);
const mayCount = /process\S*\.(?:listenerCount|listeners|rawListeners)\(/;

/** Bun does not report the removal of a signal's listener, so Herald has to look for it. */
const pollMs = 20;

/** Call this function from the signal's first listener, `own`, because those added with `once` are gone afterwards. */
export function whenLeftToHerald(
  signal: NodeJS.Signals,
  own: Listener,
  handedOver: Promise<void>,
  ending: Ending,
): void {
  const others = classify(signal, own);
  const ofKind = (kind: Kind): Other[] => others.filter((other) => other.kind === kind);
  const isListening = ({ listener }: Other): boolean =>
    process.listeners(signal).includes(listener);

  if (ofKind('unknown').length > 0) {
    void Promise.all([watchCounting(signal), handedOver]).then(([counts]) => {
      // Each known listener counts once, and so does Node when it removes a listener.
      const explained = others.filter((other) => other.kind !== 'unknown' || !isListening(other));
      const mentionsCount = ({ listener }: Other): boolean => mayCount.test(String(listener));
      if (counts > explained.length || ofKind('unknown').some(mentionsCount)) ending.onDoubt();
    });
    return;
  }

  // Only its caller gets a listener's promise. The wrapper of `once` then ignores Node's call.
  const cleanUps = ofKind('ends-last').map(({ raw }): unknown => raw.call(process, signal));
  void Promise.all([handedOver, ...cleanUps]).then(() => {
    const waiting = ofKind('begins-alone');
    // Bun does not show which listeners were added with `once`. Such a listener has taken Herald's for its own, and acted.
    if (waiting.some((other) => !isOnce(other) && !isListening(other))) return;
    const emit = (): boolean => {
      const firstListening = others.findIndex(isListening);
      for (const other of waiting.filter(isOnce)) {
        if (others.indexOf(other) < firstListening)
          process.prependOnceListener(signal, other.listener);
        else process.once(signal, other.listener);
      }
      return process.emit(signal, signal);
    };
    const heralds = ofKind('early-herald');
    when(
      () => !heralds.some(isListening),
      () => {
        const isAlone = process.listenerCount(signal) === 1;
        ending.onLeft(
          emit,
          waiting.some((other) => isAlone || isOnce(other)),
        );
      },
    );
  });
}

const isOnce = ({ raw }: Pick<Other, 'raw'>): boolean => raw.listener !== undefined;

function classify(signal: NodeJS.Signals, own: Listener): Other[] {
  const raws = process.rawListeners(signal) as RawListener[];
  const listed = process.listeners(signal);
  // The listener of tsx is among the raw ones only.
  const unwrapped = raws
    .map((raw) => ({ raw, listener: raw.listener ?? raw }))
    .filter(({ listener }) => listener !== own && listed.includes(listener));
  // A listener that was added with `once` is removed before it is called.
  let present: readonly Listener[] = raws;
  return unwrapped.map(({ raw, listener }) => {
    if (isOnce({ raw })) present = present.filter((each) => each !== raw);
    return { raw, listener, kind: kindOf(signal, raw, present) };
  });
}

/** @param present The signal's listeners at the time of this one's call. */
function kindOf(signal: NodeJS.Signals, raw: RawListener, present: readonly Listener[]): Kind {
  const listener = raw.listener ?? raw;
  const isWrapped = isOnce({ raw });
  const source = String(listener);
  if (ofEarlyHerald.test(source)) return 'early-herald';
  if (ofSignalExit.test(source) || (endsIfAlone.test(source) && !continuesLater.test(source))) {
    return 'ends-alone';
  }
  if (isIdle(signal, listener, present)) {
    if (!isIdle(signal, listener, isWrapped ? [] : [raw])) return 'begins-alone';
  }
  if (isWrapped) return isNode && endsLastIfAlone.test(source) ? 'ends-last' : 'unknown';
  return returnsUnlessAlone.test(source) ? 'begins-alone' : 'unknown';
}

let isWatching = false;

/** @returns how often the signal's listeners are counted while the runtime calls them */
async function watchCounting(signal: NodeJS.Signals): Promise<number> {
  if (isWatching) return 0;
  isWatching = true;
  let counts = 0;
  const restorers = ['listenerCount', 'listeners', 'rawListeners'].map((name) => {
    const before = Object.getOwnPropertyDescriptor(process, name);
    const method = Reflect.get(process, name) as (...args: unknown[]) => unknown;
    const value = (...args: unknown[]): unknown => {
      if (args[0] === signal) counts++;
      return method.apply(process, args);
    };
    Reflect.defineProperty(process, name, { value, configurable: true, writable: true });
    return () =>
      before
        ? Reflect.defineProperty(process, name, before)
        : Reflect.deleteProperty(process, name);
  });
  await new Promise((resolve) => setImmediate(resolve));
  for (const restore of restorers) restore();
  isWatching = false;
  return counts;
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
