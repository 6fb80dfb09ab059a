/** Runs programs within the process of a test. This is enough unless the test is about signals or exits. */
import { Output, patienceMs, type EndedProgram, type ProgramExit } from '@herald/testbed';
import type { Command, Environment } from '../command.ts';
import { runCommandLine, type ProgramDefinition } from '../run-program.ts';

/** A program that runs inside this process, with the same interface as the testbed's programs. */
export class ProgramHere extends Output implements AsyncDisposable {
  readonly #stopping = new AbortController();
  readonly #ended: Promise<ProgramExit>;

  /** @param env The program's whole environment. The environment of the test is not passed on. */
  constructor(program: ProgramDefinition, argv: readonly string[], env: Environment = {}) {
    super(argv[0] ?? program.name);
    const [print, note] = [this.#linesOf('stdout'), this.#linesOf('stderr')];
    this.#ended = runCommandLine(program, {
      argv,
      // Other tests can keep this process busy for longer than an elector waits by default.
      env: /^(elector|run)$/.test(argv[0] ?? '')
        ? { HERALD_ETCD_WAIT: `${patienceMs}ms`, ...env }
        : env,
      print,
      note,
      signal: this.#stopping.signal,
      // The log is part of the output.
      openLog: () => ({ write: print, flush: () => Promise.resolve() }),
    }).then((code) => this.end(code));
  }

  ended(): Promise<ProgramExit> {
    return this.#ended;
  }

  /** Stops the program as a first signal does. */
  stop(): Promise<ProgramExit> {
    this.#stopping.abort('stopped by SIGTERM');
    return this.#ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  #linesOf(stream: 'stdout' | 'stderr'): (text: string) => void {
    let rest = '';
    return (text) => {
      const lines = `${rest}${text}`.split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) this.take(stream, line);
    };
  }
}

/** Runs a command line to its end. */
export async function runHere(
  program: ProgramDefinition,
  argv: readonly string[],
  env?: Environment,
): Promise<EndedProgram> {
  const running = new ProgramHere(program, argv, env);
  await running.ended();
  return running;
}

/** A program `herald` with a single command. */
export function heraldWith(command: Command): ProgramDefinition {
  const { name } = command;
  const listed = { name, summary: '', load: () => Promise.resolve(command) };
  return { name: 'herald', summary: '', version: '0.0.0', commands: [listed] };
}
