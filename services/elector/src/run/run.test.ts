/** `herald run` with real commands, and what happens when each of its parts ends. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { eventually, startHerald } from '@herald/testbed';
import {
  guardianOf,
  lives,
  noneOverlapped,
  python,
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

  test('if "herald run" is killed, the next command runs only after all processes of the first have ended', async () => {
    const { inLine, run, runOther } = scene.newElection(shell);
    await using first = run('a');
    await runs(first);
    await using second = runOther(stubborn, 'b');
    await inLine(2);
    first.signal('SIGKILL');
    await runs(second);
    await using third = runOther(python, 'c');
    await inLine(2);
    second.signal('SIGKILL');
    await runs(third);
    await using fourth = run('d');
    await inLine(2);
    const killed = await guardianOf(third);
    process.kill(killed ?? 0, 'SIGKILL');
    await eventually('another guardian', async () => {
      const pid = await guardianOf(third);
      return pid !== undefined && pid !== killed;
    });
    third.signal('SIGKILL');
    await runs(fourth);
    noneOverlapped(first, second, third, fourth);
  });

  test('if "herald run" is stopped, its command ends in time, and runs again when it leads again', async () => {
    const { inLine, run } = scene.newElection(shell);
    await using first = run('a');
    await runs(first);
    await using next = run('b');
    await inLine(2);
    first.signal('SIGSTOP');
    await runs(next);
    first.signal('SIGCONT');
    await first.logged('command ended', ({ hasEndedItself }) => hasEndedItself === false);
    await inLine(2);
    next.signal('SIGTERM');
    assert.equal(await next.ended(), 128 + 15, 'the exit code of its command');
    await eventually('its second life', () => lives(first) === 2);
    noneOverlapped(first, next);
  });

  test('"herald run" forwards a signal, ends what the command left behind, and exits with its exit code', async (t) => {
    const { inLine, run } = scene.newElection(shell);
    await using first = run('a');
    await runs(first);
    await using next = run('b');
    await inLine(2);
    await t.test('but not SIGHUP, which would end this command', { skip }, async () => {
      first.signal('SIGHUP');
      await first.logged('signal not passed on');
    });
    first.signal('SIGUSR1');
    assert.equal(await first.ended(), 7);
    await runs(next);
    noneOverlapped(first, next);
  });

  test('with --no-wait it exits at once if another elector leads, and runs if none does', async () => {
    const { run } = scene.newElection(shell);
    await using first = run('a', '--no-wait');
    await runs(first);
    await using next = run('b', '--no-wait');
    assert.equal(await next.ended(), 75);
    assert.equal(lives(next), 0);
  });

  test('a command that ignores SIGTERM is killed before the next elector leads', async () => {
    const { inLine, run } = scene.newElection(stubborn);
    await using first = run('a', '--stop-timeout', '200ms');
    await runs(first);
    await using next = run('b');
    await inLine(2);
    const address = String((await first.logged('elector ready'))['address']);
    const stepDown = ['step-down', '--elector', address, '--election', 'payments'];
    await using operator = startHerald(stepDown);
    assert.equal(await operator.ended(), 0, operator.stderr);
    await runs(next);
    await first.logged('asked');
    noneOverlapped(first, next);
  });

  test('with --standby it starts early, and a signal or a file tells it when it leads', async () => {
    const file = join(scene.folder, 'leads');
    const waiting = [
      'sh',
      '-c',
      'trap "echo leads" USR2; echo "runs 0"; while :; do sleep 0.1; done',
    ];
    const { inLine, run } = scene.newElection(waiting);
    await using first = run('a', '--standby', file);
    await eventually('the file', () => existsSync(file));
    assert.match(
      await readFile(file, 'utf8'),
      /^HERALD_ELECTION=payments\nHERALD_LINEAGE=0\nHERALD_EPOCH=\d+\n$/,
    );
    await using next = run('b', '--standby', 'SIGUSR2');
    await runs(next);
    await inLine(2);
    first.signal('SIGTERM');
    await next.logged('leads');
    await first.ended();
    assert.ok(!existsSync(file), 'it leads no more');
  });
});
