/**
 * What becomes of a handler's writes, and of its call of `end`, once its stream can take no more.
 *
 * Rule P12.9: A cut stream reports no success that plain Node would not report after its peer has gone, except for a
 * goodbye and for a bare `end`. A leader's loop may await those two, and would otherwise never lead again. Once any
 * other data was dropped, the callback of `end` gets an error, and the guard adds no `finish`.
 *
 * The events that the guard adds follow `close`, so that a pipeline still fails.
 */
import type { Writable } from 'node:stream';
import { setImmediate } from 'node:timers';
import { hasBytes, listenersOf } from './http-exchange.ts';

/** A goodbye that goes on for ever is left waiting after this many waits, or it would occupy a core. */
const waitsMax = 10_000;

export interface Connection {
  readonly closed: Promise<void>;
  /**
   * The listeners of `finish` from before the handler ran. To them a cut is a lost connection, and Node's own would
   * take the response for a complete one.
   */
  readonly serverListeners: readonly unknown[];
}

interface LateOutput {
  /** Drops writes after the end. They would be an uncaught error, or destroy the stream before its goodbye has left. */
  mute(): void;
  /**
   * Call it right before the stream is cut.
   *
   * @param isNew It is cut as it begins, so its first writes are no goodbye.
   */
  abandon(isNew?: boolean): void;
}

export function guardLateOutput(
  stream: Writable,
  { closed, serverListeners }: Connection,
): LateOutput {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean;
  const end = stream.end.bind(stream) as (...args: unknown[]) => Writable;
  const isHttp2 = 'stream' in stream;
  let [isMuted, isCut, isGoodbye] = [false, false, false];
  /** The handler's first call of `end`. */
  let ending: 'bare' | 'with-data' | undefined;
  /** What has become of the data from before the signal. */
  let backlog: 'sent' | 'queued' | 'dropped' = 'sent';
  let hasDroppedWrite = false;

  const afterClose = (then: () => void): void => void closed.then(() => setImmediate(then));
  const isOver = (): boolean =>
    (isMuted && stream.writableEnded) || (isCut && ending !== undefined);
  const drops = (data: unknown): boolean => hasBytes(data) && (isCut || isOver()) && !isGoodbye;
  // A healthy connection too holds a few bytes until the next turn. A wrapper such as Express's `compression` ends the
  // response only after it has passed its data on.
  const isQueueing = (): boolean =>
    stream.writableLength >= stream.writableHighWaterMark ||
    (ending === 'with-data' && !stream.writableEnded);
  const expectGoodbye = (): void => {
    isGoodbye = true;
    afterListeners(() => (isGoodbye = false));
  };

  const finish = forLateListeners(stream, 'finish', serverListeners);
  /** A pipeline cannot see that a response of HTTP/2 has closed already, and would wait for ever. */
  let closeAgain: (() => void) | undefined;
  const failEnd = (done: Callback | undefined): void => {
    done?.();
    closeAgain?.();
  };

  let waitCount = 0;
  let isDrainOwed = false;
  const takeDrainBack = firstCallOnly(() => keepDrainListeners(stream));
  /** Only the goodbye's own listeners get it. Any other may belong to a pump, which would go on to its next message. */
  const oweDrain = (): void => {
    if (isDrainOwed || waitCount++ >= waitsMax) return;
    isDrainOwed = true;
    takeDrainBack();
    const earlier = listenersOf(stream, 'drain');
    afterListeners(() => {
      const own = listenersOf(stream, 'drain').filter((each) => !earlier.includes(each));
      afterClose(() => {
        isDrainOwed = false;
        expectGoodbye();
        tell(stream, 'drain', (each) => own.includes(each));
      });
    });
  };

  stream.write = (...args: unknown[]) => {
    if (!isCut && !isOver()) return write(...args);
    hasDroppedWrite ||= drops(args[0]);
    const wasGoodbye = isGoodbye;
    const fail = shareCallback(args, () => {
      if (wasGoodbye) expectGoodbye();
      return true;
    });
    if (fail !== undefined) {
      if (isOver()) process.nextTick(fail);
      else afterClose(fail);
    }
    // While its socket lingers, a response queues data that it will never send.
    const queued = stream.writableLength;
    if (!isOver() && write(...args) && stream.writableLength === queued) return true;
    if (isGoodbye && ending === undefined) oweDrain();
    return false;
  };
  stream.end = (...args: unknown[]) => {
    ending ??= hasBytes(args[0]) ? 'with-data' : 'bare';
    // A write that follows this call fails by itself, and does not make the call fail.
    const isIncomplete = (hasDroppedWrite ||= drops(args[0]));
    const hasFailed = (): boolean => isIncomplete || backlog === 'dropped';
    const done = shareCallback(args, hasFailed);
    if (done !== undefined) stream.once('finish', done);
    afterClose(() => {
      if (hasFailed()) failEnd(done);
      else if (isMuted) finish();
    });
    if (!isCut || !isHttp2) return end(...args);
    // A cut response of HTTP/2 emits its events within `end`, before a pipeline waits for them.
    process.nextTick(end, ...args);
    return stream;
  };

  const mute = (): void => {
    if (isMuted) return;
    isMuted = true;
    if (isQueueing()) backlog = 'queued';
    // A late `end` with data bypasses `write` above. Its error would crash the process without a listener.
    stream.on('error', () => undefined);
  };
  const abandon = (isNew = false): void => {
    mute();
    isCut = true;
    if (backlog === 'queued') backlog = isQueueing() ? 'dropped' : 'sent';
    if (isHttp2) closeAgain ??= forLateListeners(stream, 'close');
    if (!isNew) expectGoodbye();
    // A stream can begin within a call of `end`, which the method above does not see. That call may be a goodbye.
    afterClose(() => {
      if (isNew && ending === undefined && stream.writableEnded) finish();
    });
  };
  return { mute, abandon };
}

/** A goodbye is written by the listeners that run now, or by the promise callbacks that they cause. */
function afterListeners(then: () => void): void {
  queueMicrotask(() => process.nextTick(then));
}

/** Returns a function that gives an event to the listeners that have not had it from Node. */
function forLateListeners(
  stream: Writable,
  event: string,
  spared: readonly unknown[] = [],
): () => void {
  stream.on(event, () => (spared = listenersOf(stream, event)));
  return () => tell(stream, event, (each) => !spared.includes(each));
}

function tell(stream: Writable, event: string, isOwed: (listener: () => void) => boolean): void {
  for (const listener of listenersOf(stream, event).filter(isOwed)) {
    stream.off(event, listener);
    listener.call(stream);
  }
}

/** A wrapper such as Express's `compression` moves the listeners of `drain` to a stream of its own. */
function keepDrainListeners(stream: Writable): void {
  const on = stream.on.bind(stream) as (...args: unknown[]) => Writable;
  stream.on = (event: string | symbol, listener: Parameters<Writable['addListener']>[1]) => {
    on(event, listener);
    const isMoved = event === 'drain' && !listenersOf(stream, event).includes(listener);
    return isMoved ? stream.addListener(event, listener) : stream;
  };
}

type Callback = (...args: unknown[]) => unknown;

/** Replaces a call's callback, so that both Node and the guard may call it, and neither can hide a failure. */
function shareCallback(args: unknown[], hasFailed: () => boolean): Callback | undefined {
  const done = args.at(-1);
  if (typeof done !== 'function') return undefined;
  return (args[args.length - 1] = firstCallOnly(function (this: unknown, ...given) {
    done.apply(this, hasFailed() ? [given[0] ?? new Error('the stream has ended')] : given);
  }));
}

function firstCallOnly(callback: Callback): Callback {
  let isCalled = false;
  return function (this: unknown, ...args) {
    if (isCalled) return;
    isCalled = true;
    callback.apply(this, args);
  };
}
