/** The output of a program, as text and as parsed log lines. */
import { eventually } from '../eventually.ts';
import { TestbedError } from '../testbed-error.ts';

/**
 * How many lines are kept by default. No test reads that many, and they take only a few megabytes.
 */
const keptLinesMaxDefault = 10_000;
/** The lines of output that an error message quotes, enough for a stack trace. */
const quotedLinesMax = 12;

/** The exit code, or the signal that ended it. */
export type ProgramExit = number | NodeJS.Signals;

/** A JSON log line. A plain text line becomes a log line with that text as its `msg`. */
export interface LogLine {
  readonly msg?: string;
  readonly monotonicMs?: number;
  readonly [field: string]: unknown;
}

export type OutputName = 'stdout' | 'stderr';

export class Output {
  readonly name: string;
  readonly #printed: { readonly stream: OutputName; readonly text: string }[] = [];
  readonly #lines: LogLine[] = [];
  readonly #keptLinesMax: number;
  #exit: ProgramExit | undefined;

  constructor(name: string, keptLinesMax = keptLinesMaxDefault) {
    this.name = name;
    this.#keptLinesMax = keptLinesMax;
  }

  /** How the program ended. Undefined while it runs. */
  get exit(): ProgramExit | undefined {
    return this.#exit;
  }

  protected end(exit: ProgramExit): ProgramExit {
    this.#exit = exit;
    return exit;
  }

  /** Stores a line that the program has printed. If it is a log line, returns it in parsed form. */
  protected take(stream: OutputName, text: string): LogLine | undefined {
    const line = parseLine(text) ?? (stream === 'stdout' ? { msg: text } : undefined);
    if (line !== undefined) keep(this.#lines, line, this.#keptLinesMax);
    keep(this.#printed, { stream, text }, this.#keptLinesMax);
    return line;
  }

  /** The standard output without its final newline, like `$(…)` in a shell. */
  get stdout(): string {
    return this.#textOf('stdout');
  }

  get stderr(): string {
    return this.#textOf('stderr');
  }

  /** The program's log: all lines of standard output, and the JSON lines of standard error. */
  get lines(): readonly LogLine[] {
    return this.#lines;
  }

  /** The lines with this message that the program has logged so far. */
  loggedSoFar(msg: string): readonly LogLine[] {
    return this.#lines.filter((line) => line.msg === msg);
  }

  /** Waits for a line with this message. */
  logged(msg: string, where: (line: LogLine) => boolean = () => true): Promise<LogLine> {
    return eventually(`"${msg}" from ${this.name}`, () => {
      const found = this.loggedSoFar(msg).find(where);
      if (found === undefined && this.exit !== undefined) {
        throw new TestbedError('failed', this.describeEnd());
      }
      return found;
    });
  }

  /** How the program ended and its last lines of output, for error messages. */
  describeEnd(): string {
    const how = typeof this.exit === 'number' ? `exit code ${this.exit}` : this.exit;
    const texts = this.#printed.map(({ text }) => text);
    const words = texts.filter((text) => !text.startsWith('{'));
    const last = (words.length > 0 ? words : texts).slice(-quotedLinesMax);
    return [`${this.name} ended: ${how ?? 'still running'}`, ...last].join('\n');
  }

  #textOf(stream: OutputName): string {
    const own = this.#printed.filter((each) => each.stream === stream);
    return own.map(({ text }) => text).join('\n');
  }
}

function keep<Item>(items: Item[], item: Item, max: number): void {
  items.push(item);
  // Removes many items at once, because each removal moves all the others.
  if (items.length >= 2 * max) items.splice(0, max);
}

/** Undefined if the line is not JSON, or was cut off when its writer died. */
function parseLine(text: string): LogLine | undefined {
  if (!text.startsWith('{')) return undefined;
  try {
    return JSON.parse(text) as LogLine;
  } catch {
    return undefined;
  }
}
