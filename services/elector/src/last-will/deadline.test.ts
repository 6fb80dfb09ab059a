/** Deadlines on a machine whose clocks the test moves; only the timers are real. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { eventually } from '@herald/testbed';
import { atDeadline, overdueMs } from './deadline.ts';

const hourMs = 3_600_000;

function newMachine() {
  const now = { monotonic: 5_000, wall: 1_700_000_000_000, boot: 90_000 };
  const sources = {
    monotonicMs: () => now.monotonic,
    wallMs: () => now.wall,
    bootMs: () => now.boot,
  };
  const since = { wallMs: now.wall - now.monotonic, bootMs: now.boot - now.monotonic };
  const suspend = (ms: number): void => {
    now.wall += ms;
    now.boot += ms;
  };
  return { now, sources, suspend, deadline: { untilMs: now.monotonic + hourMs, since } };
}

test('P1: a deadline passes while the machine is suspended, and is noticed after that', async () => {
  const { deadline, sources, suspend } = newMachine();
  let hasPassed = false;
  atDeadline(deadline, () => (hasPassed = true), sources);
  suspend(hourMs - 1_000);
  assert.equal(overdueMs(deadline, sources), -1_000);
  await turn();
  assert.ok(!hasPassed);
  suspend(2_000);
  assert.equal(overdueMs(deadline, sources), 1_000);
  await eventually('it to be noticed', () => hasPassed);
});

test('setting the time of day does not move a deadline', () => {
  const { deadline, now, sources } = newMachine();
  now.wall += 24 * hourMs;
  assert.equal(overdueMs(deadline, sources), -hourMs);
});

test('a later deadline that was read in time replaces one that has passed', async () => {
  const { deadline, sources, suspend } = newMachine();
  suspend(2 * hourMs);
  const cancel = atDeadline(deadline, () => assert.fail('it was replaced'), sources);
  cancel();
  await turn();
});
