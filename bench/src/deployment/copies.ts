/** The running copies of a service, and all work that they and their predecessors have reported. */
import { fileURLToPath } from 'node:url';
import { eventually, startProgram, type Program, type WaitLimits } from '@herald/testbed';
import type { Span } from './costs.ts';
import type { WorkEvent } from './service.ts';

export class Copies<Options extends { readonly id: string }> implements AsyncDisposable {
  readonly spans: Span[] = [];
  readonly #running = new Map<Program, Options>();
  readonly #script: string;

  /** @param script Takes its options as JSON, and prints `ready` and then its work. */
  constructor(script: URL) {
    this.#script = fileURLToPath(script);
  }

  async start(options: Options, limits: WaitLimits): Promise<void> {
    const words = [process.execPath, this.#script, JSON.stringify(options)];
    let isReady = false;
    const program: Program = startProgram(words, {
      onLine: (line, stream) => {
        if (line === 'ready') isReady = true;
        else if (stream === 'stdout') this.#note(program.pid, JSON.parse(line) as WorkEvent);
      },
    });
    this.#running.set(program, options);
    await eventually(`${options.id} is ready`, () => isReady || !program.isRunning, limits);
    if (!program.isRunning) throw new Error(`${options.id} has ended: ${program.stderr}`);
  }

  find(pid: number): { readonly program: Program; readonly options: Options } {
    for (const [program, options] of this.#running) {
      if (program.pid === pid) return { program, options };
    }
    throw new Error(`${pid} is not a copy`);
  }

  /** @returns the options that the copy was started with */
  async stop(pid: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<Options> {
    const { program, options } = this.find(pid);
    await program.stop({ signal });
    this.#running.delete(program);
    for (const span of this.spans) {
      // Uses its last report, because its exit is only noticed later.
      if (span.process === pid && !span.isComplete) span.endMs = this.#lastReportMs(pid);
    }
    return options;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((program) => program.kill()));
  }

  #lastReportMs(pid: number): number {
    return this.spans
      .filter(({ process }) => process === pid)
      .reduce((ms, span) => Math.max(ms, span.isComplete ? span.endMs : span.beginMs), 0);
  }

  #note(process: number, { is, kind, id, atMs }: WorkEvent): void {
    if (is === 'begin') {
      this.spans.push({ process, kind, id, beginMs: atMs, endMs: Infinity, isComplete: false });
      return;
    }
    const span = this.spans.findLast((each) => each.id === id && each.process === process);
    if (span !== undefined) Object.assign(span, { endMs: atMs, isComplete: true });
  }
}
