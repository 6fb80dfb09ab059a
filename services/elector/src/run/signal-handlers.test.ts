import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { describe, test, type TestContext } from 'node:test';
import { needsLinux } from '@herald/testbed';
import { hasHandler, hasOwnHandler } from './signal-handlers.ts';

const signals = Object.keys(constants.signals) as NodeJS.Signals[];

/** Resolves with the process id, once Node has run the script. */
async function startNode(
  t: TestContext,
  script: string,
  flags: readonly string[] = [],
  env: NodeJS.ProcessEnv = {},
): Promise<number> {
  const argv = [...flags, '-e', `${script}; console.log('ready'); process.stdin.resume()`];
  const child = spawn(process.execPath, argv, { env });
  t.after(() => child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  assert.ok(child.pid !== undefined);
  return child.pid;
}

const ownSignalsOf = (pid: number): readonly string[] =>
  signals.filter((signal) => hasOwnHandler(pid, signal));

describe('the handlers of a Node program', { skip: needsLinux('the handlers in /proc') }, () => {
  test('those that the program installs count, whatever its title', async (t) => {
    const script = `process.title = 'payments'; for (const name of ['SIGHUP', 'SIGUSR2']) process.on(name, () => {})`;
    assert.deepEqual(ownSignalsOf(await startNode(t, script)), ['SIGHUP', 'SIGUSR2']);
  });

  test('those that Node installs do not count', async (t) => {
    const pid = await startNode(t, `child_process.spawn('/bin/cat')`);
    assert.ok(hasHandler(pid, 'SIGUSR1') && hasHandler(pid, 'SIGCHLD'));
    assert.deepEqual(ownSignalsOf(pid), []);
  });

  for (const [title, script] of [
    ['a launcher, whose child may not be ready', `child_process.spawn('/bin/cat')`],
    [
      'a process that catches every fatal signal',
      `for (const name of ['SIGHUP', 'SIGALRM', 'SIGVTALRM', 'SIGQUIT']) process.on(name, () => {})`,
    ],
  ] as const) {
    test(`none counts in ${title}`, async (t) => {
      const pid = await startNode(t, `${script}; process.on('SIGUSR2', () => {})`);
      assert.ok(hasHandler(pid, 'SIGUSR2'));
      assert.deepEqual(ownSignalsOf(pid), []);
    });
  }

  test('those that a flag of Node installs do not count', async (t) => {
    for (const pid of [
      await startNode(t, '', ['--report-on-signal']),
      await startNode(t, '', [], { NODE_OPTIONS: '--heapsnapshot-signal=SIGUSR2' }),
    ]) {
      assert.ok(hasHandler(pid, 'SIGUSR2'));
      assert.deepEqual(ownSignalsOf(pid), []);
    }
  });

  test('none counts in a process that catches SIGFPE, as a Go program called node does', async (t) => {
    const script = `for (const name of ['SIGFPE', 'SIGUSR2']) process.on(name, () => {})`;
    assert.deepEqual(ownSignalsOf(await startNode(t, script)), []);
  });
});
