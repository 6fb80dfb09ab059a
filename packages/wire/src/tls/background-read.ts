/**
 * Reads key files after the start, when a share that stalls must not stop the event loop.
 *
 * A read that hangs cannot be cancelled, and occupies one of the four threads that Node also needs
 * for look-ups and crypto. So a process reads one file at a time, and all others wait for it.
 */
import { constants } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { textIn } from '../pem.ts';
import { checkKeyFile, unreadable } from './text-file.ts';

export interface BackgroundRead {
  /** Once it aborts, the file is no longer opened. */
  readonly signal: AbortSignal;
  /** Called if the read is late, with the file that holds it up. That may be another reader's. */
  readonly onLate: (path: string) => void;
}

/** A busy share can take a few seconds. */
export const lateSeconds = 10;
const lockedRetryMs = 200;

interface Queue {
  last: Promise<unknown>;
  /** The file that is being read. */
  path: string | undefined;
}

/** Global, because the client and elector packages each bundle their own copy of this module. */
const queue = ((globalThis as Record<symbol, Queue | undefined>)[Symbol.for('herald.keyReads')] ??=
  { last: Promise.resolve(), path: undefined });

/** @throws WireError `INVALID_VALUE` that names the file. */
export async function readInBackground(
  path: string,
  { signal, onLate }: BackgroundRead,
): Promise<string> {
  let [seconds, isLocked] = [0, false];
  // Ticks are counted, so that a pause of this process is not blamed on the file.
  const timer = setInterval(() => {
    if (++seconds === lateSeconds) onLate(isLocked ? path : (queue.path ?? path));
  }, 1_000).unref();
  try {
    for (;;) {
      const text = await inTurn(path, signal);
      if (text !== undefined) return text;
      isLocked = true;
      await pause(lockedRetryMs, undefined, { ref: false });
    }
  } catch (error) {
    throw unreadable(path, error);
  } finally {
    clearInterval(timer);
  }
}

function inTurn(path: string, signal: AbortSignal): Promise<string | undefined> {
  const read = queue.last.then(async () => {
    signal.throwIfAborted();
    queue.path = path;
    try {
      return await readUnlessLocked(path);
    } finally {
      queue.path = undefined;
    }
  });
  queue.last = read.then(
    () => undefined,
    () => undefined,
  );
  return read;
}

/**
 * Does not wait for a file server's lock, because Node cannot exit while a thread waits. It takes a
 * file handle, because Node 26 does not list a plain `readFile` among the requests that a command
 * checks before its exit.
 */
async function readUnlessLocked(path: string): Promise<string | undefined> {
  checkKeyFile(await stat(path));
  try {
    await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    return textIn(await file.readFile());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return undefined;
    throw error;
  }
}
