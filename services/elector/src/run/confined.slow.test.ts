/**
 * Commands that only root can set up: behind `su`, and under a `/proc` that hides processes. For the latter, this file
 * starts itself again in a PID namespace, once with an init and once without.
 */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { describe, test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { eventually, needsLinux, processRuns } from '@herald/testbed';
import { Sweeper } from '../last-will/index.ts';
import { pooled, served, start } from '../test-support/stop-scene.ts';
import type { CommandGroup } from './command-group.ts';

const skip = needsLinux('/proc') || (process.getuid?.() !== 0 && 'NOT RUN, since it needs root');
const inside = process.env['CONFINED'];
const idle = 'while :; do sleep 0.02; done';

if (inside === undefined) {
  describe('P1.10: a process of another user', { skip, concurrency: 4 }, otherUsers);
  // Root's group is exempt from `hidepid`, and so is a process with capabilities.
  const node = `setpriv --regid 65534 --clear-groups --bounding-set -all "$0" --test-reporter=tap "$1"`;
  for (const [where, script] of [
    ['with an init', `${node}; exit`],
    ['without an init', `exec ${node}`],
  ] as const) {
    test(`P1.10: hidden processes, ${where}`, { skip }, async () => {
      const shell = ['sh', '-c', `mount -o remount,hidepid=2 /proc && ${script}`];
      const words = [...shell, process.execPath, import.meta.filename];
      const { status, stderr, stdout } = spawnSync(
        'unshare',
        ['--pid', '--fork', '--mount-proc', '--kill-child', ...words],
        {
          encoding: 'utf8',
          env: { ...process.env, CONFINED: where, NODE_TEST_CONTEXT: undefined },
        },
      );
      assert.equal(status, 0, stdout + stderr);
      assert.match(stdout, /^# pass [1-9]/m);
    });
  }
} else {
  describe('under hidepid', { concurrency: 4, timeout: 120_000 }, hiddenProcesses);
}

function hiddenProcesses(): void {
  const hasInit = inside === 'with an init';
  const hideSleep = 'install -m 111 /bin/sleep .; PATH=$PWD:$PATH';
  for (const [script, expected, options] of [
    ['exec ./unreadable pool', pooled],
    ['./unreadable pool; :', pooled],
    ['./unreadable server; :', served],
    ['./unreadable server; :', served, { killMode: 'mixed' }],
    ['timeout 600 ./unreadable server; :', served],
    ['trap : QUIT; ./unreadable server; :', served, { stopSignal: 'SIGQUIT' }],
    // Only its group leads to an orphan. Without an init, zombies conceal it, and it is only killed.
    ...(hasInit
      ? [[`${hideSleep}; (./unreadable server &); exec sleep 600`, served] as const]
      : []),
  ] as const) {
    test(`P12.10: ${script}`, async (t) => {
      // A hidden zombie looks alive, so without an init only the kill ends the wait.
      const limit = hasInit ? {} : { stopTimeoutMs: 8_000 };
      const { events, group, pid, release } = await start(t, script, { ...limit, ...options });
      assert.ok(!existsSync(`/proc/${pid}`), 'it is hidden');
      const stopped = group.stop();
      await eventually('the signal', () => events().length > 0);
      release();
      await stopped;
      assert.deepEqual([...new Set(events())], expected);
    });
  }

  /** Holds a lock while it lives. Unlike its process id, that is free when it is a zombie. */
  const stubborn = `./unreadable -c 'exec 9>lock; flock 9; trap "" TERM; echo $$ >pid; while :; do sleep 0.02 9>&-; done'`;
  const isFree = (path: string) =>
    promisify(execFile)('flock', ['--wait', '5', `${path}/lock`, 'true']);

  for (const script of [
    `${stubborn}; :`,
    `setsid ${stubborn}; :`,
    `${hideSleep}; (${stubborn} &); (/bin/sleep 0.1 &); exec sleep 600`,
  ]) {
    test(`is killed: ${script}`, async (t) => {
      const { group, path } = await start(t, script, { stopTimeoutMs: 2_000 });
      await group.stop();
      await isFree(path);
    });
  }

  test('a group of zombies has ended', async (t) => {
    const { group } = await start(t, `(sleep 0.1 &); echo $$ >pid; sleep 600; :`);
    await group.stop();
  });
}

async function end(group: CommandGroup, how: 'kill' | 'stop' | 'sweep'): Promise<void> {
  if (how === 'sweep') {
    await using sweeper = new Sweeper();
    sweeper.watch(group.identity);
  } else void group[how]();
  await group.ended;
}

function otherUsers(): void {
  const worker = `sh -c 'trap "" TERM; echo $$ >pid; while [ -e note ]; do sleep 0.02; done'`;
  /** The folder is opened to all users first. */
  const startOpen = (t: TestContext, script: string, endsDaemons = true) =>
    start(t, `chmod 777 . ; export worker="${worker.replaceAll(/["$]/g, '\\$&')}"; ${script}`, {
      endsDaemons,
      stopTimeoutMs: 4_000,
    });
  const su = 'su nobody -s /bin/sh -c';

  for (const how of ['kill', 'stop', 'sweep'] as const) {
    for (const endsDaemons of [true, false]) {
      test(`behind su, ends in a ${how} of a ${endsDaemons ? 'program' : 'job'}`, async (t) => {
        const { group, pid } = await startOpen(t, `${su} "$worker; :"; :`, endsDaemons);
        await end(group, how);
        // The sweeper does not wait for what it kills.
        if (how === 'sweep') await eventually('its end', async () => !(await processRuns(pid)));
        assert.equal(await processRuns(pid), false);
      });
    }

    for (const [whose, script, endsDaemons] of [
      ['an exempt helper of the same user', `setsid prlimit --locks=unlimited ${worker} &`, true],
      [
        'the worker of an exempt helper',
        `setsid prlimit --locks=unlimited ${su} "$worker" &`,
        true,
      ],
      ["a job's daemon", `${su} "setsid -f $worker";`, false],
    ] as const) {
      test(`${whose} survives a ${how}`, async (t) => {
        const started = `${script} until [ -s pid ]; do sleep 0.02; done; : >ready; ${idle}`;
        const { group, path, pid } = await startOpen(t, started, endsDaemons);
        await eventually('the script', () => existsSync(`${path}/ready`));
        await end(group, how);
        assert.equal(await processRuns(pid), true);
        process.kill(pid, 'SIGKILL');
      });
    }
  }
}
