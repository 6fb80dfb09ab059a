/**
 * What becomes of a handler's writes, and of its call of `end`, once its stream can take no more.
 *
 * Rule P12.9: No wait for a write or for the end hangs because the guard has cut the stream. Node never
 * reports either on a closed connection, and a leader's loop that waits for them would never lead again.
 */
import type { Writable } from 'node:stream';
import { setImmediate } from 'node:timers';
import { finishListenersOf } from './http-exchange.ts';

/** A handler that writes on for ever is left waiting after this many waits, or it would occupy a core. */
const waitsMax = 10_000;

export interface LateOutput {
  /** Drops writes after the end. They would be an uncaught error, or destroy the stream before its goodbye has left. */
  mute(): void;
  /** Call it when the stream has been cut. Drops all further writes, and ends the waits. */
  abandon(): void;
}

/**
 * @param serverListeners The listeners of `finish` from before the handler ran. To them a cut is a lost connection, and
 *   Node's own would take the response for a complete one.
 */
export function guardLateOutput(stream: Writable, serverListeners: readonly unknown[]): LateOutput {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean;
  const end = stream.end.bind(stream) as (...args: unknown[]) => Writable;
  let [isMuted, isCut, hasEnded, waitCount] = [false, false, false, 0];

  const drain = (): void => {
    if (stream.listenerCount('drain') > 0 && waitCount++ < waitsMax) stream.emit('drain');
  };
  const told = new Set(serverListeners);
  stream.on('finish', () => finishListenersOf(stream).forEach((each) => told.add(each)));
  const finish = (): void => {
    // `writableEnded` shows a call of `end` within which the stream has begun.
    if (!hasEnded && !stream.writableEnded) return;
    for (const listener of finishListenersOf(stream).filter((each) => !told.has(each))) {
      stream.off('finish', listener);
      listener.call(stream);
    }
  };

  stream.write = (...args: unknown[]) => {
    if (!isCut && !(isMuted && stream.writableEnded)) return write(...args);
    const done = args.at(-1);
    if (typeof done === 'function') process.nextTick(done, new Error('the stream has ended'));
    // A wrapper such as Express's `compression` keeps the listeners of `drain` out of reach.
    if (Object.hasOwn(stream, 'on')) return waitCount++ < waitsMax;
    setImmediate(drain);
    return false;
  };
  stream.end = (...args: unknown[]) => {
    const isOver = isCut || (isMuted && stream.writableFinished);
    const done = args.at(-1);
    hasEnded = true;
    if (typeof done === 'function') {
      const doneOnce = firstCallOnly(done as Callback);
      args.splice(-1, 1, doneOnce);
      stream.once('finish', doneOnce);
    }
    if (isOver) process.nextTick(finish);
    return end(...args);
  };

  const mute = (): void => {
    // `end` with data is a write too.
    if (!isMuted) stream.on('error', () => undefined);
    isMuted = true;
  };
  const abandon = (): void => {
    mute();
    isCut = true;
    setImmediate(drain);
    process.nextTick(finish);
  };
  return { mute, abandon };
}

type Callback = (...args: unknown[]) => unknown;

function firstCallOnly(callback: Callback): Callback {
  let isCalled = false;
  return function (this: unknown, ...args) {
    if (isCalled) return;
    isCalled = true;
    callback.apply(this, args);
  };
}
