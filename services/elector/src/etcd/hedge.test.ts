import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { processClock } from '../time/clock.ts';
import { hedge } from './hedge.ts';

test('P15.2: when an attempt fails, hedge() starts all remaining attempts at once', async () => {
  const attempts = [
    () => Promise.reject(new Error('connection refused')),
    () => nextTurn('second'),
    () => Promise.resolve('third'),
  ];
  const hedging = { clock: processClock, delayMs: 60_000, isFinal: () => false };
  assert.equal(await hedge(attempts, hedging), 'third');
});
