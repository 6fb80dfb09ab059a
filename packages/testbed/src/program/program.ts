/**
 * Starts programs that never outlive this process.
 *
 * Each begins as an `sh` that waits for a line before it becomes the program. We tell its id to the watchdog
 * first and send the line second: if we die in between, nothing was started. It leads a process group of its
 * own, so that Ctrl-C reaches us alone, who end it in order.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { TestbedError } from '../testbed-error.ts';
import { Output } from './output.ts';
import type { LogLine, ProgramExit, OutputName } from './output.ts';
import { watchOver } from './watchdog.ts';

/** Becomes the program once it reads its line; at end of file it just ends. */
export const gateScript = 'read -r go && [ "$go" = go ] && exec "$@" </dev/null';
/** From the signal that asks a program to end to the one that makes it. */
const stopGraceMs = 20_000;

export interface ProgramOptions {
  /** What error messages call it; default: the command. */
  readonly name?: string;
  /** All of the environment; default: our own. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  readonly cwd?: string | undefined;
  /** The machine that it runs on, in a network of the test's own; default: that of the test. */
  readonly on?: { readonly enter: readonly string[] } | undefined;
  /** Called with each line that it prints. */
  readonly onLine?: ((line: string, stream: OutputName) => void) | undefined;
  /** Called with each line of its log. */
  readonly onLog?: ((line: LogLine) => void) | undefined;
  /** Called with each message of a Node program; opens the channel that `send` needs. */
  readonly onMessage?: (message: unknown) => void;
  /** How many of its last lines can be read later. */
  readonly keptLinesMax?: number;
}

export class Program extends Output implements AsyncDisposable {
  readonly pid: number;
  readonly #child: ChildProcess;
  readonly #ended: Promise<ProgramExit>;
  #isPaused = false;

  constructor(words: readonly string[], options: ProgramOptions = {}) {
    const { name = words[0] ?? '', env, cwd, keptLinesMax, onLine, onLog, onMessage } = options;
    super(name, keptLinesMax);
    const command = [...(options.on?.enter ?? []), ...words];
    const child = spawn('sh', ['-c', gateScript, 'gate', ...command], {
      detached: true,
      stdio: ['pipe', 'pipe', 'pipe', ...(onMessage ? (['ipc'] as const) : [])],
      serialization: 'advanced',
      env,
      cwd,
    });
    // Without an id the spawn itself failed.
    child.once('error', () => undefined);
    if (child.pid === undefined) throw new TestbedError('failed', `${name}: cannot start sh`);
    this.pid = child.pid;
    this.#child = child;
    const watch = watchOver({ kind: 'process', pid: child.pid });
    child.stdin?.on('error', () => undefined); // it has ended already, and 'close' says so
    child.stdin?.end('go\n');
    for (const stream of ['stdout', 'stderr'] as const) {
      const input = child[stream];
      if (input === null) continue;
      createInterface({ input, crlfDelay: Infinity }).on('line', (text) => {
        const line = this.take(stream, text);
        if (line !== undefined) onLog?.(line);
        onLine?.(text, stream);
      });
    }
    if (onMessage) child.on('message', onMessage);
    this.#ended = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        watch.release();
        resolve(this.end(signal ?? code ?? 0));
      });
    });
  }

  get isRunning(): boolean {
    return this.exit === undefined;
  }

  /** Whether it runs and is not paused. */
  get answers(): boolean {
    return this.isRunning && !this.#isPaused;
  }

  /** Resolves when it has ended and all that it printed was read. */
  ended(): Promise<ProgramExit> {
    return this.#ended;
  }

  send(message: object): void {
    this.#child.send(message, () => undefined); // 'close' tells that it has ended
  }

  /** To the program alone, as `kill PID` does it. False if it has ended. */
  signal(signal: NodeJS.Signals): boolean {
    return this.exit === undefined && this.#child.kill(signal);
  }

  /** Its connections stay open, and nothing is answered. */
  pause(): void {
    this.#isPaused = true;
    this.signal('SIGSTOP');
  }

  resume(): void {
    this.#isPaused = false;
    this.signal('SIGCONT');
  }

  /** Ends it, with all that it started: SIGTERM or `signal`, and SIGKILL after `graceMs`. */
  async stop({
    signal = 'SIGTERM',
    graceMs = stopGraceMs,
  }: { signal?: NodeJS.Signals; graceMs?: number } = {}): Promise<ProgramExit> {
    this.#signalAll(signal);
    // A paused process receives no signal but SIGKILL until it goes on.
    this.#signalAll('SIGCONT');
    const killer = setTimeout(() => this.#signalAll('SIGKILL'), graceMs);
    try {
      return await this.#ended;
    } finally {
      clearTimeout(killer);
    }
  }

  /** SIGKILL, also to all that it started. */
  kill(): Promise<ProgramExit> {
    return this.stop({ signal: 'SIGKILL' });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
  }

  #signalAll(signal: NodeJS.Signals): void {
    if (this.exit !== undefined) return;
    try {
      process.kill(-this.pid, signal);
    } catch (error) {
      // It ended a moment ago, and 'close' has not reached us yet.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}

/** Starts a program that ends with us, even if we are killed. */
export function startProgram(words: readonly string[], options?: ProgramOptions): Program {
  return new Program(words, options);
}

export type EndedProgram = Pick<Program, 'exit' | 'stdout' | 'stderr'>;

/** Runs a program to its end. */
export async function runProgram(
  words: readonly string[],
  options?: ProgramOptions,
): Promise<EndedProgram> {
  await using program = startProgram(words, options);
  await program.ended();
  return program;
}
