import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backAtRestMs } from './resting-load.ts';

/**
 * The time until the fleet is at rest, given these loads in cores for a second each, and half a
 * core at rest.
 */
function after(...loads: readonly number[]): number | undefined {
  let cpuSeconds = 0;
  const samples = [0, ...loads].map((cores, second) => ({
    atMs: 1_000 * second,
    cpuSeconds: (cpuSeconds += cores),
  }));
  return backAtRestMs(samples, 0.5);
}

test('a fleet is back at rest when its load is low and stays low', () => {
  assert.equal(after(0.5, 0.6, 0.5), 0);
  assert.equal(after(2, 2, 0.5, 0.6, 0.5), 2_000);
  assert.equal(after(2, 0.5, 0.5, 0.5, 2, 0.5, 0.5, 0.5), 5_000);
});

test('a fleet that is busy at the end is not back at rest', () => {
  assert.equal(after(0.5, 0.5, 0.5, 2), undefined);
  assert.equal(after(0.5), undefined);
});
