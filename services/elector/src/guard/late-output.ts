/**
 * What becomes of a handler's writes, and of its call of `end`, once its stream can take no more.
 *
 * Rule P12.9: A handler's wait for the end of a cut stream, for the callback of a write, or for `drain` after its goodbye
 * or its own `end`, does not hang. Node reports none of them on a closed connection, and a leader's loop that awaits them
 * would never lead again.
 *
 * These events follow `close`, so that a pipeline still fails. Any other wait for `drain` gets none, as on any lost
 * connection, because it may belong to a pump whose source has been closed.
 */
import type { Writable } from 'node:stream';
import { setImmediate } from 'node:timers';
import { listenersOf } from './http-exchange.ts';

/** A handler that writes on for ever is left waiting after this many waits, or it would occupy a core. */
const waitsMax = 10_000;

export interface Connection {
  readonly closed: Promise<void>;
  /**
   * The listeners of `finish` from before the handler ran. To them a cut is a lost connection, and Node's own would take
   * the response for a complete one.
   */
  readonly serverListeners: readonly unknown[];
}

export interface LateOutput {
  /** Drops writes after the end. They would be an uncaught error, or destroy the stream before its goodbye has left. */
  mute(): void;
  /**
   * Call it when the stream has been cut.
   *
   * @param isNew It was cut as it began, so its first writes are no goodbye.
   */
  abandon(isNew?: boolean): void;
}

export function guardLateOutput(
  stream: Writable,
  { closed, serverListeners }: Connection,
): LateOutput {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean;
  const end = stream.end.bind(stream) as (...args: unknown[]) => Writable;
  let [isMuted, isCut, hasEnded, isGoodbye] = [false, false, false, false];
  const afterClose = (then: () => void): void => void closed.then(() => setImmediate(then));

  /** A goodbye is written by the listeners that run now, or by the promise callbacks that they cause. */
  const expectGoodbye = (): void => {
    isGoodbye = true;
    queueMicrotask(() => process.nextTick(() => (isGoodbye = false)));
  };
  const tell = (event: string, earlier: readonly unknown[]): void => {
    expectGoodbye();
    for (const listener of listenersOf(stream, event).filter((each) => !earlier.includes(each))) {
      stream.off(event, listener);
      listener.call(stream);
    }
  };

  let finished = serverListeners;
  stream.on('finish', () => (finished = listenersOf(stream, 'finish')));
  const finish = (): void => {
    // `writableEnded` shows a call of `end` within which the stream has begun.
    if (hasEnded || stream.writableEnded) tell('finish', finished);
  };

  let waitCount = 0;
  let isDrainOwed = false;
  const takeDrainBack = firstCallOnly(() => keepDrainListeners(stream));
  const oweDrain = (): void => {
    if (isDrainOwed || waitCount++ >= waitsMax) return;
    isDrainOwed = true;
    takeDrainBack();
    const earlier = listenersOf(stream, 'drain');
    afterClose(() => {
      isDrainOwed = false;
      tell('drain', earlier);
    });
  };

  stream.write = (...args: unknown[]) => {
    const isDropped = (isMuted && stream.writableEnded) || (isCut && hasEnded);
    if (!isDropped && !isCut) return write(...args);
    const done = shareCallback(args);
    if (done !== undefined) {
      const fail = (): unknown => done(new Error('the stream has ended'));
      if (isDropped) process.nextTick(fail);
      else afterClose(fail);
    }
    if (!isDropped && write(...args)) return true;
    if (isGoodbye || hasEnded) oweDrain();
    return false;
  };
  stream.end = (...args: unknown[]) => {
    const done = shareCallback(args);
    if (done !== undefined) stream.once('finish', done);
    hasEnded = true;
    if (isMuted) afterClose(finish);
    if (!isCut || !('stream' in stream)) return end(...args);
    // A cut response of HTTP/2 emits its events within `end`, before a pipeline waits for them.
    process.nextTick(end, ...args);
    return stream;
  };

  const mute = (): void => {
    // `end` with data is a write too.
    if (!isMuted) stream.on('error', () => undefined);
    isMuted = true;
  };
  const abandon = (isNew = false): void => {
    mute();
    isCut = true;
    if (!isNew) expectGoodbye();
    afterClose(finish);
  };
  return { mute, abandon };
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

/** Replaces a call's callback, so that both Node and the guard may call it. */
function shareCallback(args: unknown[]): Callback | undefined {
  const done = args.at(-1);
  if (typeof done !== 'function') return undefined;
  return (args[args.length - 1] = firstCallOnly(done as Callback));
}

function firstCallOnly(callback: Callback): Callback {
  let isCalled = false;
  return function (this: unknown, ...args) {
    if (isCalled) return;
    isCalled = true;
    callback.apply(this, args);
  };
}
