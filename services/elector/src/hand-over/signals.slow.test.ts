/** What signals do to real programs that have an elector, and other listeners beside it. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import {
  childrenOf,
  eventually,
  needsLinux,
  runProgram,
  startEtcd,
  startProgram,
} from '@herald/testbed';
import type { EtcdServer, Program, ProgramExit } from '@herald/testbed';

const script = fileURLToPath(new URL('../test-support/signalled-program.js', import.meta.url));

const container = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--kill-child'];
const skip =
  needsLinux('a PID namespace') ||
  ((await runProgram([...container, 'true'])).exit !== 0 &&
    'NOT RUN, since "unshare" cannot make a PID namespace here');

describe('P12: signals', { concurrency: 2 }, () => {
  let etcd: EtcdServer;
  before(async () => {
    etcd = await startEtcd();
  });
  after(() => etcd[Symbol.asyncDispose]());

  let count = 0;
  async function startLeader(parts: string, ...wrapper: readonly string[]) {
    const cluster = `signals-${count++}`;
    const words = [process.execPath, script, etcd.endpoint, cluster, ...parts.split(' ')];
    const program = startProgram([...wrapper, ...words]);
    await program.logged('works');
    const holdsKey = async (): Promise<boolean> =>
      (await etcd.keys(`herald/${cluster}/payments/`)).length > 0;
    return { program, holdsKey, [Symbol.asyncDispose]: () => program[Symbol.asyncDispose]() };
  }
  const endOf = async (program: Program): Promise<string> => {
    await eventually('it ends', () => !program.isRunning);
    return program.lines.map(({ msg }) => msg).join(' ');
  };

  const programs: readonly (readonly [parts: string, ProgramExit, lines: string])[] = [
    ['elector', 'SIGTERM', 'works told worked'],
    ['signal-exit-3 elector', 'SIGTERM', 'works told worked hook'],
    ['elector signal-exit-3', 'SIGTERM', 'works told worked hook'],
    ['signal-exit-4 elector', 'SIGTERM', 'works told worked hook'],
    ['elector signal-exit-4', 'SIGTERM', 'works told worked hook'],
    ['signal-exit-3 elector signal-exit-4', 'SIGTERM', 'works told worked hook hook'],
    ['signal-exit-4 signal-exit-3 elector', 'SIGTERM', 'works told worked hook hook'],
    ['last-listener elector', 'SIGTERM', 'works told worked hook'],
    ['second-copy elector', 'SIGTERM', 'works told worked'],
    ['elector second-copy signal-exit-4', 'SIGTERM', 'works told worked hook'],
    ['elector last-listener-once', 'SIGTERM', 'works told worked'],
    ['elector earlier-herald', 'SIGTERM', 'works told worked closed'],
    ['earlier-herald signal-exit-3 elector', 'SIGTERM', 'works told worked closed hook'],
    ['elector counts-others', 7, 'works told handler worked cleaned'],
    ['elector counts-and-cleans', 7, 'works told handler worked cleaned'],
    ['elector cleans-first', 7, 'works told handler worked cleaned'],
    ['elector cleans-later', 7, 'works told handler worked cleaned'],
    ['elector counts-twice cleans-later', 7, 'works told handler worked cleaned'],
    ['elector closes', 0, 'works told handler worked'],
    ['closes signal-exit-4 elector', 0, 'works told handler worked hook'],
    ['exits elector', 7, 'works told handler worked'],
    ['elector sends-again', 'SIGTERM', 'works told handler worked'],
  ];
  for (const [parts, exit, lines] of programs) {
    test(`a program of "${parts}" leads until its work has ended, then ends with ${exit}`, async () => {
      await using leader = await startLeader(parts);
      const { program, holdsKey } = leader;
      program.signal('SIGTERM');
      await program.logged('told');
      assert.ok(await holdsKey());
      program.signal('SIGUSR2');
      assert.equal(await endOf(program), lines);
      assert.equal(program.exit, exit);
      assert.ok(!(await holdsKey()), 'its lease was given back');
    });
  }

  for (const [parts, exit, lines] of [
    ['elector', 143, 'works told worked'],
    ['elector last-listener', 143, 'works told worked hook'],
    ['elector last-listener signal-exit-4', 143, 'works told worked hook'],
    ['elector imports-kill', 143, 'works told worked hook'],
    ['elector cleans-alone', 7, 'works told worked handler cleaned'],
  ] as const) {
    test(`as process 1, a program of "${parts}" ends with ${exit}`, { skip }, async () => {
      await using leader = await startLeader(parts, ...container);
      const { program } = leader;
      const pid = (await childrenOf(program.pid))[0]?.pid;
      assert.ok(pid !== undefined);
      process.kill(pid, 'SIGTERM');
      await program.logged('told');
      process.kill(pid, 'SIGUSR2');
      assert.equal(await endOf(program), lines);
      assert.equal(program.exit, exit);
    });
  }

  test('a second signal skips the wait, and the lease is still revoked', async () => {
    await using leader = await startLeader('elector signal-exit-4');
    const { program, holdsKey } = leader;
    await eventually('it ends', () => !program.signal('SIGINT'), { pollMs: 600 });
    assert.equal(await endOf(program), 'works told hook');
    assert.equal(program.exit, 'SIGINT');
    assert.ok(!(await holdsKey()));
  });

  test('signals that arrive together are one request', async () => {
    await using leader = await startLeader('elector');
    const { program, holdsKey } = leader;
    program.pause();
    for (const signal of ['SIGINT', 'SIGTERM'] as const) program.signal(signal);
    program.resume();
    await program.logged('told');
    assert.ok(await holdsKey());
    program.signal('SIGUSR2');
    assert.equal(await endOf(program), 'works told worked');
  });
});
