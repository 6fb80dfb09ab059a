/** `herald run` with real commands, and what happens when each of its parts ends. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { eventually, startHerald } from '@herald/testbed';
import {
  guardianOf,
  lives,
  noneOverlapped,
  runs,
  RunScene,
  shell,
  skip,
  stubborn,
} from '../test-support/run-scene.ts';

describe('P1: a command runs only while it leads', { concurrency: 2 }, () => {
  let scene: RunScene;
  before(async () => {
    scene = await RunScene.start();
  });
  after(() => scene[Symbol.asyncDispose]());

  test('a command that ignores SIGTERM has ended before the next one runs', async (t) => {
    const { inLine, run } = scene.newElection(stubborn);
    await using first = run('a', '--stop-timeout', '200ms');
    await runs(first);
    await using next = run('b');
    await inLine(2);

    await t.test('after a step-down', async () => {
      const address = String((await first.logged('elector ready'))['address']);
      const stepDown = ['step-down', '--elector', address, '--election', 'payments'];
      await using operator = startHerald(stepDown);
      assert.equal(await operator.ended(), 0, operator.stderr);
      await runs(next);
      noneOverlapped(first, next);
    });

    await t.test('if "herald run" is killed, even after its first guardian', async () => {
      await inLine(2);
      const killed = await guardianOf(next);
      assert.ok(killed !== undefined);
      process.kill(killed, 'SIGKILL');
      await eventually(
        'another guardian',
        async () => {
          const pid = await guardianOf(next);
          return pid !== undefined && pid !== killed;
        },
        { pollMs: 250 },
      );
      next.signal('SIGKILL');
      await eventually('its second life', () => lives(first) === 2);
      noneOverlapped(first, next);
    });
  });

  test('"herald run"', async (t) => {
    const { inLine, run } = scene.newElection(shell);
    await using first = run('a', '--no-wait');

    await t.test('with --no-wait runs if nobody leads, and exits at once otherwise', async () => {
      await runs(first);
      await using late = run('c', '--no-wait');
      assert.equal(await late.ended(), 75);
      assert.equal(lives(late), 0);
    });

    await using next = run('b');
    await next.logged('elector ready');
    await inLine(2);

    await t.test(
      'has its command ended in time while it is stopped, and stands again',
      async () => {
        first.signal('SIGSTOP');
        await runs(next);
        first.signal('SIGCONT');
        await first.logged('command ended', ({ hasEndedItself }) => hasEndedItself === false);
        await inLine(2);
        noneOverlapped(first, next);
      },
    );

    await t.test('does not forward SIGHUP, which would end this command', { skip }, async () => {
      next.signal('SIGHUP');
      await next.logged('signal not passed on');
    });

    await t.test(
      'forwards a signal, ends what the command left behind, and exits with its exit code',
      async () => {
        next.signal('SIGUSR1');
        assert.equal(await next.ended(), 7);
        await eventually('the other command runs again', () => lives(first) === 2);
        noneOverlapped(first, next);
        first.signal('SIGTERM');
        assert.equal(await first.ended(), 128 + 15);
      },
    );
  });
});
