import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { DeferredWork } from './deferred-work.ts';

test('P3.1: a bounded queue runs each deferred task once, in order', async () => {
  const work = new DeferredWork();
  const done: number[] = [];
  const all = Array.from({ length: 100 }, (_, index) => index);
  for (const index of all) work.add(() => done.push(index));
  await Promise.resolve();
  assert.equal(done.length, 64);
  await nextIteration();
  assert.deepEqual(done, all);
});
