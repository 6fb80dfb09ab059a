/** Real shells show which processes of a command get the stop signal by default, and when. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { eventually, needsLinux, processRuns, temporaryFolder } from '@herald/testbed';
import { CommandGroup, type StopOptions } from './command-group.ts';

const files = {
  note: 'echo "$1" >>events',
  /** Notes each signal, and after the first ends when it is released. */
  server: `trap 'asked=1; sh note "server asked"' TERM QUIT; echo $$ >pid
    until [ -n "$asked" ] && [ -e released ] || ! [ -e note ]; do sleep 0.02; done; sh note 'server ends'`,
  upload: `echo $$ >pid; until [ -e released ] || ! [ -e note ]; do sleep 0.02; done; sleep 0.1; sh note 'upload ends'`,
  /** Its task dies at a signal, like that of Celery's worker. */
  pool: `(echo $$ >pid; until [ -e released ] || ! [ -e note ]; do sleep 0.02; done; sh note 'task ends') &
    trap 'sh note "pool asked"' TERM; : >trapped; until wait; do :; done`,
};

async function start(t: TestContext, script: string, options: Partial<StopOptions> = {}) {
  const { path } = await temporaryFolder('herald-stopping');
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text);
  const read = (name: string) =>
    existsSync(join(path, name)) ? readFileSync(join(path, name), 'utf8') : '';
  const command = ['sh', '-c', `cd "$0"; exec >/dev/null 2>&1; ${script}`, path];
  const group = await CommandGroup.create(
    command,
    {},
    { stopTimeoutMs: 600_000, endsDaemons: true, ...options },
  );
  const release = () => writeFileSync(join(path, 'released'), '');
  t.after(() => group.kill());
  group.begin();
  const pid = await eventually('it runs', () => Number(read('pid')) || undefined);
  if (script.includes('pool'))
    await eventually('its trap', () => existsSync(join(path, 'trapped')));
  const events = () => read('events').split('\n').slice(0, -1);
  const asked = () => eventually('the signal', () => events().length > 0);
  return { asked, events, group, pid, release };
}

const served = ['server asked', 'server ends'];
const pooled = ['pool asked', 'task ends'];

describe(
  'P12.10: by default, a stop cuts no work',
  { concurrency: 4, skip: needsLinux('/proc') },
  () => {
    for (const [script, expected, options] of [
      ['exec sh pool', pooled],
      ['sh pool; :', pooled],
      [`sh -c 'sh pool; :'; :`, pooled],
      ['sh server; :', served],
      [`trap 'kill $!; wait' TERM; sh server & wait`, served],
      [`trap exit TERM; sh server & wait`, served],
      ['trap : QUIT; sh server; :', served, { stopSignal: 'SIGQUIT' }],
    ] as const) {
      test(script, async (t) => {
        const { asked, events, group, release } = await start(t, script, options);
        const stopped = group.stop();
        await asked();
        release();
        await stopped;
        assert.deepEqual(events(), expected);
      });
    }

    test('a clean-up that outlives its program gets no signal', async (t) => {
      const cleanUp = `(sh upload & until [ -s pid ]; do sleep 0.02; done)`;
      const script = `trap 'rm pid; ${cleanUp}; exit' TERM; echo $$ >pid; while :; do sleep 0.02; done`;
      const { events, group, release } = await start(t, script);
      const stopped = group.stop();
      await eventually('the program to exit', () => group.exited.aborted);
      release();
      await stopped;
      assert.deepEqual(events(), ['upload ends']);
    });

    test('a server that a trap waits for gets the signal after half of the time', async (t) => {
      const { events, group, release } = await start(t, 'trap : TERM; sh server; :', {
        stopTimeoutMs: 6_000,
      });
      release();
      const stoppedMs = performance.now();
      await group.stop();
      assert.deepEqual(events(), served);
      assert.ok(performance.now() - stoppedMs >= 3_000);
    });
  },
);

describe('P1.10: a daemon', { concurrency: 4, skip: needsLinux('/proc') }, () => {
  const daemon = 'setsid -f env -i /bin/sh server';

  test('is ended when the program that started it has exited, and is reported', async (t) => {
    const { events, group, release } = await start(
      t,
      `${daemon}; until [ -s pid ]; do sleep 0.02; done`,
    );
    release();
    assert.equal(await group.ended, 0);
    assert.deepEqual([events(), group.wasDaemon], [served, true]);
  });

  for (const killMode of ['tree', 'all', 'mixed'] as const) {
    test(`outlives its program in a stop with ${killMode}, which may still need it`, async (t) => {
      const program = `trap 'sleep 0.1; sh note "program ends"; exit' TERM; ${daemon}; while :; do sleep 0.02; done`;
      const { events, group, release } = await start(t, program, { killMode });
      release();
      await group.stop();
      assert.deepEqual([events(), group.wasDaemon], [['program ends', ...served], false]);
    });
  }

  test('is ended even if a younger process of its session has dropped the mark', async (t) => {
    const helper = `prlimit --locks=unlimited sh -c ": >exempt; exec sleep 600" &`;
    const script = `setsid -f sh -c '${helper} until [ -e exempt ]; do sleep 0.02; done; echo $$ >pid; wait'; sleep 600`;
    const { group, pid } = await start(t, script);
    group.kill();
    await group.ended;
    assert.equal(await processRuns(pid), false);
  });

  test('is killed with its program', async (t) => {
    const { group, pid } = await start(t, `${daemon}; sleep 600`);
    group.kill();
    await group.ended;
    assert.equal(await processRuns(pid), false);
  });

  for (const [whose, script, endsDaemons] of [
    ['of a job', daemon, false],
    ['that has dropped the mark', `prlimit --locks=unlimited ${daemon}`, true],
  ] as const) {
    test(`${whose} is left alone`, async (t) => {
      const { group, pid } = await start(t, `${script}; until [ -s pid ]; do sleep 0.02; done`, {
        endsDaemons,
      });
      await group.ended;
      assert.deepEqual([await processRuns(pid), group.wasDaemon], [true, false]);
      process.kill(pid, 'SIGKILL');
    });
  }
});
