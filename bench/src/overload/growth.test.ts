import assert from 'node:assert/strict';
import { test } from 'node:test';
import { growthOf } from './growth.ts';

const counts = (...processes: Record<string, number>[]) =>
  processes.map((each) => new Map(Object.entries(each)));

test('the busiest member is the one whose counts grew most, in all processes together', () => {
  const before = counts({ a: 100, b: 1 }, {});
  const after = counts({ a: 104, b: 4 }, { b: 3, c: 1 });
  assert.deepEqual(growthOf(before, after), { total: 11, busiest: 6 });
  assert.deepEqual(growthOf([], []), { total: 0, busiest: 0 });
});
