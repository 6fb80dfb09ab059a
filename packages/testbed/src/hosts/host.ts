/** A machine as its users know it: with a host name, an /etc, a clock, and a user who is not root. */
import { cp, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Machine } from '../network/machine.ts';
import {
  startProgram,
  type EndedProgram,
  type Program,
  type ProgramOptions,
} from '../program/program.ts';
import { run } from '../program/run.ts';

interface HostParts {
  readonly machine: Machine;
  /** Holds the host's `etc` and `home`. */
  readonly folder: string;
  readonly owner: string;
  readonly enterAsRoot: readonly string[];
  readonly enter: readonly string[];
}

export interface CommandOptions extends Omit<ProgramOptions, 'env' | 'on' | 'onMessage'> {
  /** Variables besides PATH and HOME. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

export class Host {
  /** Its place in the network, for firewalls and cuts. */
  readonly machine: Machine;
  /** The user's home. It has the same path for the test. */
  readonly home: string;
  /** The command prefix that logs in as the user. `NAME=value` words may follow it. */
  readonly enter: readonly string[];
  readonly enterAsRoot: readonly string[];
  readonly #folder: string;
  readonly #owner: string;

  constructor({ machine, folder, owner, enter, enterAsRoot }: HostParts) {
    this.machine = machine;
    this.home = join(folder, 'home');
    this.enter = enter;
    this.enterAsRoot = enterAsRoot;
    this.#folder = folder;
    this.#owner = owner;
  }

  get name(): string {
    return this.machine.name;
  }

  get address(): string {
    return this.machine.address;
  }

  /** Starts a program as the user. Unless `cwd` is given, it cannot write its working folder. */
  start(words: readonly string[], { env = {}, cwd, ...options }: CommandOptions = {}): Program {
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    const inFolder = cwd === undefined ? [] : ['env', `--chdir=${cwd}`];
    return startProgram([...variables, ...inFolder, ...words], {
      name: `${words.slice(0, 2).join(' ')} on ${this.name}`,
      ...options,
      on: this,
    });
  }

  /** Runs a program as the user, to its end. */
  async run(words: readonly string[], options?: CommandOptions): Promise<EndedProgram> {
    await using program = this.start(words, options);
    await program.ended();
    return program;
  }

  /** Resolves with the output of a program that must succeed. */
  async output(words: readonly string[], options?: CommandOptions): Promise<string> {
    await using program = this.start(words, options);
    if ((await program.ended()) !== 0) throw new Error(program.describeEnd());
    return program.stdout;
  }

  /** The path at which the test finds a file of this host. Only /etc differs. */
  path(file: string): string {
    return file.startsWith('/etc/') ? join(this.#folder, file) : file;
  }

  /** Copies a file or folder of the test into the home or to a new name in /etc, and gives it to the user. */
  async receive(source: string, destination: string): Promise<void> {
    const path = this.path(destination);
    await mkdir(dirname(path), { recursive: true });
    await cp(source, path, { recursive: true });
    await run({}, 'chown', '--recursive', this.#owner, path);
  }
}
