import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CrashLoop } from './crash-loop.ts';

/** The pause in seconds after each of these runs. */
function pausesAfter(...runs: readonly (readonly [hasFailed: boolean, lastedMs: number])[]) {
  const loop = new CrashLoop({ nowMs: () => 0, sleep: () => Promise.resolve() });
  return runs.map(([hasFailed, ms]) => loop.pauseAfter({ hasFailed, begunMs: -ms }) / 1_000);
}
const crash = [true, 1_999] as const;

test('the pauses of a crash loop double up to 30 s', () => {
  const crashes = Array.from({ length: 8 }, () => crash);
  assert.deepEqual(pausesAfter(...crashes), [0, 1, 2, 4, 8, 16, 30, 30]);
});

test('a worker that `timeout 5` ends each time gets no pause', () => {
  const timedOut = [true, 5_000] as const;
  assert.deepEqual(pausesAfter(timedOut, timedOut, timedOut), [0, 0, 0]);
});

test('a crash loop ends with a run that lasts, or that does not fail', () => {
  assert.deepEqual(pausesAfter(crash, crash, [true, 2_000], crash), [0, 1, 0, 1]);
  assert.deepEqual(pausesAfter(crash, crash, [false, 1], crash), [0, 1, 0, 0]);
});
