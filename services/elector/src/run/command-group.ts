/**
 * A command and all processes that it starts, as one process session. The group has ended when no
 * process of the session is left.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import type { Duplex } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { assert } from '@herald/core';
import { ProcessSession, type GuardedGroup, type KillMode } from '../last-will/index.ts';
import { shellProgram, throughShell } from './exact-environment.ts';

const pollMs = 5;

/**
 * The shell reports that it has started, and waits for `begin`. That sends a line for each further
 * variable, and then an empty line. So the guardian knows the session before the command runs. If
 * this process dies in between, the command never starts.
 */
const gateSteps = [
  'echo >&3',
  'while IFS= read -r herald_line <&3 || exit 0; [ -n "$herald_line" ]; do set -- "$herald_line" "$@"; done',
  'exec 3<&-',
];

export interface StopOptions {
  /** The time between the stop signal and SIGKILL. */
  readonly stopTimeoutMs: number;
  /** Default: `all`. */
  readonly killMode?: KillMode | undefined;
  /** Default: SIGTERM. */
  readonly stopSignal?: NodeJS.Signals | undefined;
}

export class CommandGroup {
  /** The command's process id. */
  readonly id: number;
  /** The exit code of the command, when no process of the session is left. As in a shell, 128 + n after signal n. */
  readonly ended: Promise<number>;
  /** Resolves with true when the shell waits for `begin`, or with false if it ends before that. */
  readonly reachesGate: Promise<boolean>;
  readonly #gate: Duplex;
  readonly #over = new AbortController();
  readonly #exited = new AbortController();
  readonly #session: ProcessSession;
  readonly #process: ChildProcess;
  readonly #options: StopOptions;
  #killTimer: NodeJS.Timeout | undefined;
  #isBegun = false;
  #isStopped = false;
  #isTerminated = false;
  #mayWait: () => boolean = () => false;
  #leftBehind: readonly string[] | undefined;

  /**
   * Prepares the command, which does not run until `begin` is called.
   *
   * @throws Error when the system is short of processes, descriptors or memory
   */
  static async create(
    command: readonly string[],
    env: Readonly<Record<string, string>>,
    options: StopOptions,
  ): Promise<CommandGroup> {
    const launch = await throughShell(command, { ...process.env, ...env }, gateSteps);
    const child = spawn(shellProgram, ['-c', launch.script, 'sh', ...launch.words], {
      detached: true, // in a session of its own
      env: launch.env,
      stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
    });
    await once(child, 'spawn');
    return new CommandGroup(child, child.pid ?? 0, options);
  }

  private constructor(child: ChildProcess, id: number, options: StopOptions) {
    this.id = id;
    this.#session = ProcessSession.of(id);
    this.#process = child;
    this.#options = options;
    this.ended = this.#untilEnded();
    this.#gate = child.stdio[3] as Duplex;
    this.#gate.on('error', () => undefined); // it was killed before it began
    this.reachesGate = new Promise((resolve) => {
      this.#gate.on('data', () => resolve(true)).on('close', () => resolve(false));
    });
  }

  /** Tells the guardian which session to end, and how. */
  get identity(): Omit<GuardedGroup, 'leads'> {
    const { killMode, stopSignal } = this.#options;
    return { ...this.#session.identity, killMode, stopSignal };
  }

  /** Aborts when the command itself has ended. Processes that it has started may still run. */
  get exited(): AbortSignal {
    return this.#exited.signal;
  }

  /** Aborts when no process of the session is left. */
  get over(): AbortSignal {
    return this.#over.signal;
  }

  /** Whether `stop` or `kill` was called. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** The names of the processes that outlasted the command and had to be ended; undefined if none did. */
  get leftBehind(): readonly string[] | undefined {
    return this.#leftBehind;
  }

  /**
   * @param variables Those that were not known when the command was prepared.
   * @param mayWait Polled after the command itself has exited. While it returns true, and for at
   *   most the stop timeout, background processes may end by themselves.
   */
  begin(variables: Readonly<Record<string, string>> = {}, mayWait = this.#mayWait): void {
    const entries = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
    assert(!entries.some((entry) => entry.includes('\n')), 'a variable fits on one line');
    this.#isBegun = true;
    this.#mayWait = mayWait;
    // The shell puts each one before those that it has read.
    this.#gate.end([...entries.reverse(), '\n'].join('\n'));
  }

  /** Ends the shell of a command that has not begun. */
  discard(): void {
    this.#gate.destroy();
  }

  /**
   * Signals only the command itself, because the signal may not be meant for its child processes.
   */
  signal(name: NodeJS.Signals): void {
    this.#process.kill(name);
  }

  /** Sends the stop signal as the kill mode says, and SIGKILL to what is left after the timeout. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#terminate();
    await this.ended;
  }

  /** Sends SIGKILL to the whole session at once. */
  kill(): void {
    if (this.over.aborted) return;
    this.#isStopped = true;
    this.#session.kill();
  }

  async #untilEnded(): Promise<number> {
    const [code, signal] = (await once(this.#process, 'exit')) as [number | null, NodeJS.Signals];
    this.#exited.abort();
    // A shell at its gate leaves nothing behind, and a search for it would need descriptors.
    if (this.#isBegun) await this.#endSession();
    clearTimeout(this.#killTimer);
    this.#over.abort();
    return code ?? 128 + constants.signals[signal];
  }

  async #endSession(): Promise<void> {
    const untilMs = performance.now() + this.#options.stopTimeoutMs;
    const mayWait = (): boolean =>
      !this.#isStopped && performance.now() < untilMs && this.#mayWait();
    while (mayWait() && this.#session.isAlive()) await pause(pollMs);
    if (!this.#isStopped && this.#session.isAlive()) this.#leftBehind = this.#session.names();
    // Background processes would otherwise keep working.
    this.#terminate();
    while (this.#session.isAlive()) await pause(pollMs);
  }

  #terminate(): void {
    const { killMode, stopSignal = 'SIGTERM', stopTimeoutMs } = this.#options;
    const isFirst = this.#killTimer === undefined;
    this.#killTimer ??= setTimeout(() => this.#session.kill(), stopTimeoutMs);
    if (killMode === 'mixed' && !this.exited.aborted) {
      if (isFirst) this.signal(stopSignal);
    } else if (!this.#isTerminated) {
      this.#isTerminated = true;
      this.#session.terminate(killMode === 'mixed' ? 'SIGTERM' : stopSignal);
    }
  }
}
