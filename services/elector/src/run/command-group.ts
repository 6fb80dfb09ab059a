/**
 * A command and all processes that it starts, as one process session. The group has ended when no
 * process of the session is left.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import type { Writable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { ProcessSession } from '../last-will/index.ts';
import type { GuardedGroup, KillMode } from '../last-will/index.ts';
import { shellProgram, throughShell } from './exact-environment.ts';

const pollMs = 5;

/**
 * A shell script that waits for `begin`, and then executes the command. So the guardian knows the
 * session before the command runs. If this process dies in between, the command never starts.
 */
const gateScript = 'read -r _ <&3 || exit 0; exec 3<&-';

export interface StopOptions {
  /** The time between the first SIGTERM and SIGKILL. */
  readonly stopTimeoutMs: number;
  /** Default: `all`. */
  readonly killMode?: KillMode | undefined;
}

export class CommandGroup {
  /** The command's process id. */
  readonly id: number;
  /** The exit code of the command, when no process of the session is left. As in a shell, 128 + n after signal n. */
  readonly ended: Promise<number>;
  readonly #over = new AbortController();
  readonly #exited = new AbortController();
  readonly #session: ProcessSession;
  readonly #process: ChildProcess;
  readonly #options: StopOptions;
  #killTimer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #isTerminated = false;
  #mayWait: () => boolean = () => false;
  #leftBehind: readonly string[] | undefined;

  /**
   * Prepares the command, which does not run until `begin` is called.
   *
   * @throws Error when the system allows no more processes
   */
  static async create(
    command: readonly string[],
    env: Readonly<Record<string, string>>,
    options: StopOptions,
  ): Promise<CommandGroup> {
    const launch = await throughShell(command, { ...process.env, ...env });
    const child = spawn(
      shellProgram,
      ['-c', `${gateScript}; ${launch.script}`, 'sh', ...launch.words],
      {
        detached: true, // in a session of its own
        env: launch.env,
        stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
      },
    );
    await once(child, 'spawn');
    return new CommandGroup(child, child.pid ?? 0, options);
  }

  private constructor(child: ChildProcess, id: number, options: StopOptions) {
    this.id = id;
    this.#session = ProcessSession.of(id);
    this.#process = child;
    this.#options = options;
    this.ended = this.#untilEnded();
  }

  /** Tells the guardian which session to end, and how. */
  get identity(): Omit<GuardedGroup, 'leads'> {
    return { ...this.#session.identity, killMode: this.#options.killMode };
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
   * @param mayWait Polled after the command itself has exited. While it returns true, and for at
   *   most the stop timeout, background processes may end by themselves.
   */
  begin(mayWait = this.#mayWait): void {
    this.#mayWait = mayWait;
    const gate = this.#process.stdio[3] as Writable;
    gate.on('error', () => undefined); // it was killed before it began
    gate.end('\n');
  }

  /**
   * Signals only the command itself, because the signal may not be meant for its child processes.
   */
  signal(name: NodeJS.Signals): void {
    this.#process.kill(name);
  }

  /** Sends SIGTERM as the kill mode says, and SIGKILL to what is left after the timeout. */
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
    const untilMs = performance.now() + this.#options.stopTimeoutMs;
    const mayWait = (): boolean =>
      !this.#isStopped && performance.now() < untilMs && this.#mayWait();
    while (mayWait() && this.#session.isAlive()) await pause(pollMs);
    if (!this.#isStopped && this.#session.isAlive()) this.#leftBehind = this.#session.names();
    // Background processes would otherwise keep working.
    this.#terminate();
    while (this.#session.isAlive()) await pause(pollMs);
    clearTimeout(this.#killTimer);
    this.#over.abort();
    return code ?? 128 + constants.signals[signal];
  }

  #terminate(): void {
    const { killMode, stopTimeoutMs } = this.#options;
    const isFirst = this.#killTimer === undefined;
    this.#killTimer ??= setTimeout(() => this.#session.kill(), stopTimeoutMs);
    if (killMode === 'mixed' && !this.exited.aborted) {
      if (isFirst) this.signal('SIGTERM');
    } else if (!this.#isTerminated) {
      this.#isTerminated = true;
      this.#session.terminate();
    }
  }
}
