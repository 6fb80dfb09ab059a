/**
 * What becomes of a handler's writes, and of its call of `end`, once its stream can take no more.
 *
 * Rule P12.9: A handler that writes to a cut stream, or ends it, does not wait for ever. Node reports
 * neither on a closed connection, and a leader's loop that awaits them would never lead again.
 *
 * The events for those waits follow `close`, so that a pipeline still fails and takes nothing more from its source.
 * A wait for `drain` from before the cut gets none, as on any lost connection. It may be a pump whose source is closed.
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
export function guardLateOutput(
  stream: Writable,
  closed: Promise<unknown>,
  serverListeners: readonly unknown[],
): LateOutput {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean;
  const end = stream.end.bind(stream) as (...args: unknown[]) => Writable;
  let [isMuted, isCut, hasEnded] = [false, false, false];
  const afterClose = (then: () => void): void => void closed.then(() => setImmediate(then));

  let waitCount = 0;
  let isDrainOwed = false;
  const drain = (): void => {
    isDrainOwed = false;
    if (waitCount < waitsMax && stream.emit('drain')) waitCount++;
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

  const takeDrainBack = firstCallOnly(() => keepDrainListeners(stream));
  stream.write = (...args: unknown[]) => {
    if (!isCut && !(isMuted && stream.writableEnded)) return write(...args);
    const done = args.at(-1);
    if (typeof done === 'function') {
      const error = new Error('the stream has ended');
      process.nextTick(done, Object.assign(error, isCut && { code: 'ERR_STREAM_DESTROYED' }));
    }
    takeDrainBack();
    if (!isDrainOwed) afterClose(drain);
    isDrainOwed = true;
    return false;
  };
  stream.end = (...args: unknown[]) => {
    const done = args.at(-1);
    hasEnded = true;
    if (typeof done === 'function') {
      const doneOnce = firstCallOnly(done as Callback);
      args.splice(-1, 1, doneOnce);
      stream.once('finish', doneOnce);
    }
    if (isMuted) afterClose(finish);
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
    afterClose(finish);
  };
  return { mute, abandon };
}

/** A wrapper such as Express's `compression` moves the listeners of `drain` to a stream of its own. */
function keepDrainListeners(stream: Writable): void {
  const on = stream.on.bind(stream) as (...args: unknown[]) => Writable;
  stream.on = (event: string | symbol, listener: Parameters<Writable['addListener']>[1]) =>
    event === 'drain' ? stream.addListener(event, listener) : on(event, listener);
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
