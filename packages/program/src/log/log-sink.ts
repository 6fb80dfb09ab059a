/**
 * Writes log lines to a file descriptor, in order and without blocking the event loop. Lines wait for a slow reader or
 * a full disk up to a bound, beyond which they are dropped and counted. `pino.destination` uses the same writer, but
 * its exit hook writes to a broken or full pipe for ever.
 */
import { fstatSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { isatty } from 'node:tty';
import sonic from 'sonic-boom';
import { processLimits } from '../limits.ts';
import { isJournal, levelOf, withPriority } from './journal.ts';

export interface LogDestination {
  readonly isTerminal?: boolean;
  /**
   * Writes one line, which includes its line break. If the line is not JSON, the caller passes its
   * `level` too.
   */
  write(line: string, level?: string): void;
  /** Waits until all lines are written, but no longer than `logFlushTimeoutMs`. */
  flush(): Promise<void>;
}

export interface OpenLog extends LogDestination {
  /** Whether a write is running that waits for a reader, and not for a disk. */
  readonly isWritingToReader: boolean;
  /** Waits until all lines are written, however long that takes. */
  drained(): Promise<void>;
}

/** Opens a log on a file descriptor: 1 for standard output, 2 for standard error. */
export function openLogDestination(fd: number): OpenLog {
  const writer = new sonic.SonicBoom({ fd, maxLength: processLimits.logBufferBytesMax });
  const [isToJournal, isFile] = [isJournal(fd), fstatSync(fd).isFile()];
  let droppedLines = 0;
  let writing: PromiseWithResolvers<void> | undefined;
  const write = (line: string, level?: string): void => {
    writing ??= Promise.withResolvers();
    writer.write(isToJournal ? withPriority(line, level ?? levelOf(line)) : line);
  };
  const endWriting = (): void => {
    writing?.resolve();
    writing = undefined;
  };
  // After a failure, the writer tries again with the next line. If that is dropped, an empty text does the same.
  writer.on('error', endWriting).on('drop', () => {
    droppedLines++;
    writer.write('');
  });
  writer.on('drain', () => {
    if (droppedLines === 0) {
      endWriting();
      return;
    }
    const msg = 'log lines dropped, because they could not be written in time';
    const line = { level: 'warn', time: new Date(), pid: process.pid, droppedLines, msg };
    droppedLines = 0;
    write(`${JSON.stringify(line)}\n`);
  });
  return {
    isTerminal: isatty(fd),
    get isWritingToReader() {
      return writing !== undefined && !isFile;
    },
    write,
    drained: async () => writing?.promise,
    flush: () =>
      Promise.race([
        writing?.promise,
        pause(processLimits.logFlushTimeoutMs, undefined, { ref: false }),
      ]),
  };
}
