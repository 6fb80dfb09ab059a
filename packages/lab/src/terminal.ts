/**
 * The terminal output of the lab and the benchmarks. If the output is not a terminal, progress is
 * written as occasional lines.
 */
import { clearLine, cursorTo } from 'node:readline';
import { styleText } from 'node:util';

const indent = '   ';
const labelColumns = 20;
/** The minimum time between two lines of progress in a file or a pipe. */
const progressEveryMs = 15_000;
const styles = { bold: 'bold', dim: 'dim', good: 'green', bad: 'red' } as const;

export class Terminal {
  readonly #output: NodeJS.WriteStream;
  readonly #isLive: boolean;
  #hasProgress = false;
  #lastProgress = { label: '', atMs: 0 };

  constructor(output: NodeJS.WriteStream) {
    this.#output = output;
    this.#isLive = output.isTTY && process.env['TERM'] !== 'dumb';
  }

  /** Colours the text if the terminal supports colour and NO_COLOR is not set. */
  tone(text: string, tone: keyof typeof styles): string {
    return styleText(styles[tone], text, { stream: this.#output });
  }

  line(text = ''): void {
    if (this.#hasProgress) this.#output.write('\n');
    this.#hasProgress = false;
    this.#output.write(`${text}\n`);
  }

  heading(text: string): void {
    this.line();
    this.line(this.tone(text, 'bold'));
  }

  /** An empty `label` continues the row above. */
  row(label: string, text: string): void {
    this.line(this.#row(label, text));
  }

  /**
   * Shows a progress row. Each call replaces the row, until a call with `isDone` makes it final.
   */
  progress(label: string, text: string, isDone: boolean): void {
    const nowMs = performance.now();
    if (label !== this.#lastProgress.label) this.#lastProgress = { label, atMs: nowMs };
    if (this.#isLive) {
      clearLine(this.#output, 0);
      cursorTo(this.#output, 0);
      this.#output.write(this.#row(label, text));
      this.#hasProgress = !isDone;
      if (isDone) this.#output.write('\n');
    } else if (isDone || nowMs - this.#lastProgress.atMs > progressEveryMs) {
      this.#lastProgress = { label, atMs: nowMs };
      this.row(label, text);
    }
  }

  #row(label: string, text: string): string {
    return `${indent}${this.tone(label.padEnd(labelColumns), 'dim')} ${text}`;
  }
}

/** `0.42 ms`, `4.2 ms`, `45 ms`, `3.05 s`. */
export function formatMs(durationMs: number): string {
  if (durationMs >= 1_000) return `${(durationMs / 1_000).toFixed(2)} s`;
  return `${durationMs.toFixed(durationMs < 1 ? 2 : durationMs < 10 ? 1 : 0)} ms`;
}
