/**
 * Writes log lines to a file descriptor, in order and without blocking the event loop. Lines wait
 * for a slow reader up to a bound, beyond which they are dropped and counted. Lines whose write
 * fails are dropped and counted too. No failure ends the log, because a full disk can be freed, and
 * a named pipe can get another reader. Pino's own destination is not used, because its exit hook
 * writes to a broken or full pipe for ever.
 */
import { fstatSync, write, writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { processLimits } from '../limits.ts';
import { isJournal, levelOf, withPriority } from './journal.ts';

/** An open log. */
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
export function openLogDestination(descriptor: number): OpenLog {
  const sink = new LogSink(descriptor);
  process.once('exit', () => {
    sink.writeRestNow();
  });
  return sink;
}

const lineBreak = 0x0a;

const reports = {
  slow: 'log lines dropped, because their reader is too slow',
  failed: 'log lines dropped, because they could not be written',
} as const;

class LogSink implements OpenLog {
  readonly isTerminal: boolean;
  readonly #descriptor: number;
  readonly #isJournal: boolean;
  readonly #isFile: boolean;
  #lines: string[] = [];
  /** Bytes of the waiting lines, and of the chunk that is being written. */
  #pendingBytes = 0;
  readonly #droppedLines = { slow: 0, failed: 0 };
  #isMidLine = false;
  #isWriting = false;
  /** Whether a flush has timed out. */
  #isAbandoned = false;
  #draining: Promise<void> | undefined;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
    this.isTerminal = isatty(descriptor);
    this.#isJournal = isJournal(descriptor);
    this.#isFile = isFile(descriptor);
  }

  get isWritingToReader(): boolean {
    return this.#isWriting && !this.#isFile;
  }

  write(text: string, level?: string): void {
    if (this.#isAbandoned) return;
    const line = this.#marked(text, level);
    const bytes = Buffer.byteLength(line);
    if (this.#pendingBytes + bytes > processLimits.logBufferBytesMax) {
      this.#droppedLines.slow++;
      return;
    }
    this.#lines.push(line);
    this.#pendingBytes += bytes;
    this.#draining ??= this.#drain();
  }

  async drained(): Promise<void> {
    await this.#draining;
  }

  async flush(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<void>((resolve) => {
      timer = setTimeout(() => {
        // Give up on this reader, so that the exit of the process does not wait for it either.
        this.#isAbandoned = true;
        resolve();
      }, processLimits.logFlushTimeoutMs);
    });
    await Promise.race([this.#draining, timeout]);
    clearTimeout(timer);
  }

  /**
   * Called when the process exits. Writes as much of the rest as the reader accepts without
   * waiting.
   */
  writeRestNow(): void {
    try {
      const start = this.#isMidLine ? '\n' : '';
      const rest = start + this.#lines.join('');
      if (!this.#isAbandoned && rest !== '') writeSync(this.#descriptor, rest);
    } catch {
      // The reader is gone or its pipe is full.
    }
    this.#lines = [];
  }

  #marked(line: string, level?: string): string {
    return this.#isJournal ? withPriority(line, level ?? levelOf(line)) : line;
  }

  /**
   * Writes the waiting lines. It starts in the next turn of the event loop, so that the lines of
   * one turn are written together, and after that turn's network traffic. The traffic goes first
   * because a write wakes the log's reader, which may take the processor from this process on a
   * busy machine.
   */
  async #drain(): Promise<void> {
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
    while (this.#lines.length > 0) {
      const chunk = Buffer.from(this.#lines.join(''));
      this.#lines = [];
      const rest = await this.#writeChunk(chunk);
      this.#pendingBytes -= chunk.length;
      if (rest.length === 0) await this.#reportDropped();
      else this.#droppedLines.failed += rest.filter((byte) => byte === lineBreak).length;
    }
    this.#draining = undefined;
  }

  /** Returns the part that could not be written. */
  async #writeChunk(chunk: Buffer): Promise<Buffer> {
    // A line that was cut off must not spoil the next one.
    const start = this.#isMidLine ? Buffer.of(lineBreak) : undefined;
    let rest = start === undefined ? chunk : Buffer.concat([start, chunk]);
    while (rest.length > 0 && !this.#isAbandoned) {
      this.#isWriting = true;
      const result = await writeOnce(this.#descriptor, rest);
      this.#isWriting = false;
      if (result === 'failed') break;
      if (result === 'busy') {
        await pause(processLimits.logRetryMs);
      } else {
        this.#isMidLine = rest[result - 1] !== lineBreak;
        rest = rest.subarray(result);
      }
    }
    return rest.length < chunk.length ? rest : chunk;
  }

  /**
   * Logs how many lines were dropped. A count is cleared only after its report has been written.
   */
  async #reportDropped(): Promise<void> {
    for (const cause of ['slow', 'failed'] as const) {
      const droppedLines = this.#droppedLines[cause];
      if (droppedLines === 0) continue;
      const time = new Date().toISOString();
      const line = { level: 'warn', time, pid: process.pid, droppedLines, msg: reports[cause] };
      const rest = await this.#writeChunk(Buffer.from(this.#marked(`${JSON.stringify(line)}\n`)));
      if (rest.length === 0) this.#droppedLines[cause] -= droppedLines;
    }
  }
}

function isFile(descriptor: number): boolean {
  try {
    return fstatSync(descriptor).isFile();
  } catch {
    // The descriptor is closed, so its writes fail at once.
    return false;
  }
}

/** Returns how many bytes the reader took, or `busy` if it takes none now. */
function writeOnce(descriptor: number, chunk: Buffer): Promise<number | 'busy' | 'failed'> {
  return new Promise((resolve) => {
    write(descriptor, chunk, (error, written) => {
      if (error !== null)
        resolve(error.code === 'EAGAIN' || error.code === 'EBUSY' ? 'busy' : 'failed');
      else resolve(written === 0 ? 'busy' : written);
    });
  });
}

function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, durationMs);
  });
}
