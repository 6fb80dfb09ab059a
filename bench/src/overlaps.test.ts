import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Leaderships } from '@herald/lab';
import { findOverlaps, type Period } from './overlaps.ts';

const led = (electorId: string, startMs: number, endMs?: number) => ({ electorId, startMs, endMs });

function pairsIn(periods: readonly (Period & { electorId: string })[], includesEnd = false) {
  return findOverlaps(periods, { includesEnd }).map(
    ({ earlier, later, forMs }) => `${earlier.electorId}${later.electorId} ${forMs}`,
  );
}

test('each overlap is found in any order, even with a much earlier leadership', () => {
  const all = [led('c', 25, 120), led('d', 121, 130), led('b', 20, 30), led('a', 0, 100)];
  assert.deepEqual(pairsIn(all), ['ab 10', 'ac 75', 'bc 5']);
});

test('leaderships that touch overlap only if their ends are samples', () => {
  for (const a of [led('a', 0, 10), led('a', 10, 10)]) {
    assert.deepEqual(pairsIn([led('b', 10, 20), a]), []);
    assert.deepEqual(pairsIn([led('b', 10, 20), a], true), ['ab 0']);
  }
});

test('a leadership of one instant overlaps with the one around it', () => {
  assert.deepEqual(pairsIn([led('a', 0, 10), led('b', 5, 5)]), ['ab 0']);
});

test('a leadership without an end overlaps with all later ones', () => {
  assert.deepEqual(pairsIn([led('a', 0, 10), led('b', 20)]), []);
  assert.deepEqual(pairsIn([led('a', 0), led('b', 20, 30), led('c', 40)]), [
    'ab 10',
    'ac Infinity',
  ]);
});

test('a frozen leader that logs its end late overlaps only if its deadline does', () => {
  const pairsWith = (leaderUntilMs: number): string[] => {
    const logs = new Leaderships();
    logs.read('a', { msg: 'leadership started', epoch: 1, monotonicMs: 0 });
    logs.read('b', { msg: 'leadership started', epoch: 2, monotonicMs: 30 });
    logs.read('a', { msg: 'leadership ended', epoch: 1, monotonicMs: 90, leaderUntilMs });
    return pairsIn(logs.all);
  };
  assert.deepEqual(pairsWith(29), []);
  assert.deepEqual(pairsWith(31), ['ab 1']);
});
