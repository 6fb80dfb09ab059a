import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CrashLoop } from './crash-loop.ts';

/** The pause in seconds after each of these runs. */
function pausesAfter(...runs: readonly (readonly [hasFailed: boolean, lastedMs: number])[]) {
  const loop = new CrashLoop({ nowMs: () => 0, sleep: () => Promise.resolve() });
  return runs.map(
    ([hasFailed, ms]) =>
      loop.pauseAfter({ exitCode: Number(hasFailed), hasEndedItself: true, begunMs: -ms }) / 1_000,
  );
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

/** Whether there is a report after each of these runs. A run without a code is stopped by Herald. */
function reportsAfter(...runs: readonly (readonly [lastedMs: number, exitCode?: number])[]) {
  const loop = new CrashLoop({ nowMs: () => 0, sleep: () => Promise.resolve() });
  return runs.map(([ms, code]) => {
    loop.pauseAfter({ begunMs: -ms, exitCode: code ?? 143, hasEndedItself: code !== undefined });
    return loop.report !== undefined;
  });
}
const slowCrash = [9_999, 1] as const;

test('repeated failures within 10 s of the start are reported', () => {
  assert.deepEqual(reportsAfter(slowCrash, slowCrash, slowCrash), [false, true, true]);
});

test('a run that lasts, succeeds, is stopped or is ended by `timeout` is not reported', () => {
  for (const run of [[10_000, 1], [3_000, 0], [3_000], [5_000, 124]] as const)
    assert.deepEqual(reportsAfter(slowCrash, slowCrash, run, run), [false, true, false, false]);
});

test('a report outlasts the next failing run, and ends without a further run here', () => {
  let nowMs = 0;
  const loop = new CrashLoop({ nowMs: () => nowMs, sleep: () => Promise.resolve() });
  const run = { begunMs: -3_000, exitCode: 1, hasEndedItself: true };
  assert.deepEqual([loop.pauseAfter(run), loop.pauseAfter(run)], [0, 0]);
  nowMs = 11_000;
  assert.match(loop.report ?? '', /crash-looping \(exit code 1 /);
  nowMs = 12_000;
  assert.equal(loop.report, undefined);
});
