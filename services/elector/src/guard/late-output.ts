/**
 * What becomes of a handler's writes, and of its call of `end`, once its stream can take no more.
 *
 * Rule P12.9: No wait for a write or for the end hangs because the guard has cut the stream. Node never
 * reports either on a closed connection, and a leader's loop that waits for them would never lead again.
 */
import type { Writable } from 'node:stream';
import { afterRealMs } from '../time/real-timers.ts';

/** A handler that writes on for ever is left waiting after this many, or it would occupy a core. */
const drainsMax = 1_024;

export interface LateOutput {
  /** Drops writes after the end. They would be an uncaught error, or destroy the stream before its goodbye has left. */
  mute(): void;
  /** Call it when the stream has been cut. Drops all further writes, and ends the waits. */
  abandon(): void;
}

export function guardLateOutput(stream: Writable): LateOutput {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean;
  const end = stream.end.bind(stream) as (...args: unknown[]) => Writable;
  let [isMuted, isCut, hasEnded, drainCount] = [false, false, false, 0];

  const drain = (): void => {
    if (drainCount++ < drainsMax) afterRealMs(0, () => stream.emit('drain'));
  };
  const finish = (): void => process.nextTick(() => stream.emit('finish'));
  // Node may still emit the event by itself, and its own listener must not run twice.
  stream.on('finish', () => stream.removeAllListeners('finish'));

  stream.write = (...args: unknown[]) => {
    if (!isCut && !(isMuted && stream.writableEnded)) return write(...args);
    const done = args.at(-1);
    if (typeof done === 'function') process.nextTick(done, new Error('the stream has ended'));
    drain();
    return false;
  };
  stream.end = (...args: unknown[]) => {
    const isOver = isCut || (isMuted && stream.writableFinished);
    const done = args.at(-1);
    hasEnded = true;
    if (typeof done === 'function') {
      const doneOnce = firstCallOnly(done as Callback);
      args.splice(-1, 1, doneOnce);
      stream.on('finish', doneOnce);
    }
    if (isOver) finish();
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
    if (stream.listenerCount('drain') > 0) drain();
    if (hasEnded) finish();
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
