/**
 * Commands for tests of `herald run`, and the environment in which they run. Each command holds a
 * file lock while any of its processes lives, and prints "overlap" if another one holds it. So
 * tests can check that no two ever run at once.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import {
  childrenOf,
  eventually,
  needsLinux,
  startEtcd,
  startHerald,
  temporaryFolder,
  type EtcdServer,
  type Program,
} from '@herald/testbed';

/** For tests that need more of a command than its own process group. */
export const skip = needsLinux('the sessions and signal handlers in /proc');

/** macOS has no program `flock`. The lock belongs to the shell's descriptor, so it outlasts Perl. */
const takeLock = `exec 9>"$0"
   perl -e 'use Fcntl ":flock"; exit !flock(STDIN, LOCK_EX | LOCK_NB)' <&9 || { echo overlap; exit 1; }`;

export const shell = [
  'sh',
  '-c',
  `${takeLock}
   trap 'exit 7' USR1
   echo "runs $HERALD_EPOCH"
   sleep 600 & wait`,
];
/** A command that needs a moment to exit after SIGTERM. */
export const polite = [
  'sh',
  '-c',
  `trap 'echo asked; sleep 0.2; echo "ended in good order"; exit' TERM
   echo "runs $HERALD_EPOCH"
   while :; do sleep 0.1; done`,
];
/** Prints the signals that it receives. */
export const listening = [
  'sh',
  '-c',
  `trap 'echo "reads its files"' HUP; trap 'echo "leads"' USR2; trap 'exit 7' USR1
   echo "runs \${HERALD_EPOCH:-0}"
   while :; do sleep 0.1; done`,
];
/** Takes longer to end than any lease in these tests lasts. */
export const stubborn = [
  'sh',
  '-c',
  `${takeLock}
   trap : TERM
   echo "runs $HERALD_EPOCH"
   while :; do sleep 0.1; done`,
];
/**
 * A command whose child holds the lock, runs in a process group of its own, and ignores SIGTERM.
 */
export const escaping = [
  'bash',
  '-c',
  `${takeLock}
   trap 'exit 7' USR1
   set -m
   sh -c 'trap "" TERM; echo "runs $HERALD_EPOCH"; exec sleep 600' & wait`,
];

/** An etcd and a folder for the elections of one test file. */
export class RunScene implements AsyncDisposable {
  readonly etcd: EtcdServer;
  readonly folder: string;
  #clusterCount = 0;

  private constructor(etcd: EtcdServer, folder: string) {
    this.etcd = etcd;
    this.folder = folder;
  }

  static async start(): Promise<RunScene> {
    return new RunScene(await startEtcd(), (await temporaryFolder('herald-run')).path);
  }

  /** Starts processes that run `command` in an election of their own. */
  newElection(command: readonly string[], server = this.etcd): RunElection {
    const cluster = `r${++this.#clusterCount}`;
    const lock = join(this.folder, cluster);
    const runOther: RunElection['runOther'] = (other, id, ...options) =>
      startHerald([
        ...['run', '--etcd', server.endpoint, '--cluster', cluster, '--id', id],
        ...['--listen', '127.0.0.1:0', '--election', 'payments', '--ttl', '5s', ...options],
        ...['--log-level', 'info', '--', ...other, lock],
      ]);
    const inLine = (count: number): Promise<unknown> =>
      eventually(`${count} candidates`, async () => {
        return (await server.keys(`herald/${cluster}/payments/`)).length === count;
      });
    return { run: runOther.bind(undefined, command), runOther, inLine };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.etcd[Symbol.asyncDispose]();
  }
}

interface RunElection {
  readonly run: (id: string, ...options: readonly string[]) => Program;
  /** Runs a command other than the election's usual one. */
  readonly runOther: (
    command: readonly string[],
    id: string,
    ...options: readonly string[]
  ) => Program;
  readonly inLine: (count: number) => Promise<unknown>;
}

/** How many times the program has started its command. */
export function lives({ lines }: Program): number {
  return lines.filter(({ msg = '' }) => /^runs \d+$/.test(msg)).length;
}

export function runs(program: Program): Promise<unknown> {
  return eventually('its command', () => lives(program) > 0);
}

export async function guardianOf({ pid }: Program): Promise<number | undefined> {
  return (await childrenOf(pid)).find(({ command }) => command.includes('last-will/guardian.'))
    ?.pid;
}

export function noneOverlapped(...programs: readonly Program[]): void {
  assert.ok(!programs.some(({ lines }) => lines.some(({ msg }) => msg === 'overlap')));
}
