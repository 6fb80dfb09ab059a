/**
 * Starts programs that never outlive this process.
 *
 * Each starts as an `sh` that waits for a line of input before it executes the program. We register
 * its pid with the watchdog before we send that line, so nothing is started if we die in between.
 * It has its own process group, so that Ctrl-C reaches only us, and we can stop it gracefully.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { patienceMs } from '../eventually.ts';
import { TestbedError } from '../testbed-error.ts';
import { Output, type LogLine, type ProgramExit, type OutputName } from './output.ts';
import { waitUntilStopped } from './processes.ts';
import { signalGroup } from './signal-group.ts';
import { watchOver } from './watchdog.ts';

/**
 * A shell script that waits for the line `go`, and then executes the program. It exits instead if
 * its input ends first.
 */
export const gateScript = 'read -r go && [ "$go" = go ] && exec "$@" </dev/null';
/** The time from the stop signal to SIGKILL. */
const stopGraceMs = 20_000;

export interface ProgramOptions {
  /** What error messages call it; default: the command. */
  readonly name?: string;
  /** The whole environment; default: our own. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  readonly cwd?: string | undefined;
  /**
   * The machine on which the program runs, if the test has its own network. Default: the test's
   * machine.
   */
  readonly on?: { readonly enter: readonly string[] } | undefined;
  /** Called with each line that the program prints. */
  readonly onLine?: ((line: string, stream: OutputName) => void) | undefined;
  /** Called with each line of the program's log. */
  readonly onLog?: ((line: LogLine) => void) | undefined;
  /** Called with each message of a Node program; opens the channel that `send` needs. */
  readonly onMessage?: (message: unknown) => void;
  /** How many of the program's last lines are kept for reading later. */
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
    // Without a pid, the spawn itself failed.
    child.once('error', () => undefined);
    if (child.pid === undefined) throw new TestbedError('failed', `${name}: cannot start sh`);
    this.pid = child.pid;
    this.#child = child;
    const watch = watchOver({ kind: 'process', pid: child.pid });
    child.stdin?.on('error', () => undefined); // it has already ended, which 'close' reports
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

  /** Whether the program runs and is not paused. */
  get answers(): boolean {
    return this.isRunning && !this.#isPaused;
  }

  /** Resolves when the program has ended and all its output has been read. */
  ended(): Promise<ProgramExit> {
    return this.#ended;
  }

  /** Lets this process exit while the program runs. The watchdog then kills the program. */
  unref(): void {
    this.#child.unref();
    for (const pipe of this.#child.stdio) if (pipe instanceof Socket) pipe.unref();
  }

  send(message: object): void {
    this.#child.send(message, () => undefined); // 'close' reports that it has ended
  }

  /** Signals only the program itself, like `kill PID`. Returns false if it has ended. */
  signal(signal: NodeJS.Signals): boolean {
    return this.exit === undefined && this.#child.kill(signal);
  }

  /** Freezes the program. Its connections stay open, but it answers nothing. */
  pause(): void {
    this.#isPaused = true;
    if (this.signal('SIGSTOP')) waitUntilStopped(this.pid);
  }

  resume(): void {
    this.#isPaused = false;
    this.signal('SIGCONT');
  }

  /**
   * Stops the program and its children with `signal` (default: SIGTERM), and with SIGKILL after
   * `graceMs`.
   */
  async stop({
    signal = 'SIGTERM',
    graceMs = stopGraceMs,
  }: { signal?: NodeJS.Signals; graceMs?: number } = {}): Promise<ProgramExit> {
    this.#signalAll(signal);
    // A paused process handles no signal except SIGKILL until it is resumed.
    this.#signalAll('SIGCONT');
    const killer = setTimeout(() => this.#signalAll('SIGKILL'), graceMs);
    try {
      return await this.#ended;
    } finally {
      clearTimeout(killer);
    }
  }

  /** Sends SIGKILL to the program and its children. */
  kill(): Promise<ProgramExit> {
    return this.stop({ signal: 'SIGKILL' });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A descendant in another process group can keep the pipes open, which must not hang a failed test.
    const late = setTimeout(() => {
      for (const pipe of this.#child.stdio) pipe?.destroy();
    }, patienceMs);
    await this.kill();
    clearTimeout(late);
  }

  #signalAll(signal: NodeJS.Signals): void {
    if (this.exit === undefined) signalGroup(this.pid, signal);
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
