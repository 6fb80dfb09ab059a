/** Real shells show which processes of a command get the stop signal by default, and when. */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { eventually, needsLinux, processRuns } from '@herald/testbed';
import { pooled, served, start } from '../test-support/stop-scene.ts';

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

    // The kill stays as far away as the stop is old, times a factor. So the share of the time is fixed.
    for (const [title, task, factor, expected] of [
      ['a server gets the signal after half', 'sh server', 0.9, served],
      ['so does a server behind another script', `sh -c 'sh server; :'`, 0.9, served],
      ['a task without a handler may finish after half', 'sh upload', 0.9, ['upload ends']],
      ['it gets the signal in the last tenth', 'sh upload', 0.1, []],
    ] as const) {
      test(`behind a trap, and before an earlier kill: ${title}`, async (t) => {
        const { events, group, release } = await start(t, `trap : TERM; ${task}; :`);
        const stoppedMs = performance.now();
        group.expectKill(() => (performance.now() - stoppedMs) * factor);
        const stopped = group.stop();
        if (expected === served) await eventually('the signal', () => events().length > 0);
        if (expected.length > 0) release();
        await stopped;
        assert.deepEqual(events(), expected);
      });
    }

    test('a task that a loop begins while the server drains gets the signal', async (t) => {
      const loop = `until [ -e draining ]; do sleep 0.02; done; rm pid; sh server; :`;
      const drain = `: >draining; until [ -e drained ]; do sleep 0.02; done; exit`;
      const script = `(${loop}) & trap '${drain}' TERM; echo $$ >pid; while :; do sleep 0.02; done`;
      const { asked, events, group, path, pid, read, release } = await start(t, script);
      const stopped = group.stop();
      await eventually('the task', () => ![0, pid].includes(Number(read('pid'))));
      writeFileSync(join(path, 'drained'), '');
      await asked();
      release();
      await stopped;
      assert.deepEqual(events(), served);
    });

    test('a clean-up of a script to which a trap has passed the signal gets none', async (t) => {
      // The server is the script's own child, so its signal shows that the script's children have had their turn.
      const inner = `trap "trap exit TERM; rm pid; sh upload; exit" TERM; sh server & wait`;
      const script = `trap 'kill $!; wait' TERM; sh -c '${inner}' & wait`;
      const { asked, events, group, pid, read, release } = await start(t, script);
      let cutInMs = Infinity;
      group.expectKill(() => cutInMs);
      const stopped = group.stop();
      await eventually('the clean-up', () => ![0, pid].includes(Number(read('pid'))));
      cutInMs = 0;
      await asked();
      release();
      await stopped;
      assert.deepEqual(new Set(events()), new Set([...served, 'upload ends']));
    });

    test('a clean-up that outlives a worker to which a trap has passed the signal gets none', async (t) => {
      // Under this name, the shell stands for any other program with a handler.
      const worker = `trap "trap exit TERM; sh upload &" TERM; echo $$ >pid; while :; do sleep 0.02; done`;
      const pass = 'rm pid; kill $!; until [ -s pid ]; do sleep 0.02; done; exit';
      const script = `cp /bin/sh worker; trap '${pass}' TERM; ./worker -c '${worker}' & wait`;
      const { events, group, pid, release } = await start(t, script);
      const stopped = group.stop();
      await eventually('the worker to end', async () => !(await processRuns(pid)));
      release();
      await stopped;
      assert.deepEqual(events(), ['upload ends']);
    });

    test('a clean-up of a worker that its program has told to stop gets no signal', async (t) => {
      const worker = `trap 'sh upload & until [ -s pid ]; do sleep 0.02; done; exit' USR1; echo $$ >pid; while :; do sleep 0.02; done`;
      const script = `(${worker}) & trap 'rm pid; kill -USR1 $!; wait; exit' TERM; : >trapped; wait`;
      const { events, group, path, release } = await start(t, script);
      await eventually('its trap', () => existsSync(join(path, 'trapped')));
      const stopped = group.stop();
      await eventually('the program to exit', () => group.exited.aborted);
      release();
      await stopped;
      assert.deepEqual(events(), ['upload ends']);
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
