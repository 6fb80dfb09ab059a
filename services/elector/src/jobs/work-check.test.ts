/** `simulation/orders.test.ts` has whole electors, whose due times are too close together for this. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@herald/program/embedding';
import { processClock } from '../time/clock.ts';
import { WorkCheck } from './work-check.ts';

for (const [awayMs, turns] of [
  [1_000, 1],
  [30_000, 2],
] as const) {
  test(`a run that no standby can do, and that comes back after ${awayMs} ms, is left ${turns} times`, async () => {
    let nowMs = 0;
    const check = new WorkCheck({
      clock: Object.assign(Object.create(processClock) as typeof processClock, {
        nowMs: () => nowMs,
      }),
      hasStandby: () => true,
      logger: silentLogger,
      obstacle: () => Promise.resolve('its command is gone'),
    });
    const reasons: (string | undefined)[] = [];
    for (let turn = 0; turn <= turns; turn++, nowMs += awayMs) {
      const { signal } = new AbortController();
      reasons.push(await check.reasonToLeave({ dueMs: 2, begunDueMs: 1 }, 0, signal));
    }
    assert.deepEqual(reasons, [...Array<string>(turns).fill('its command is gone'), undefined]);
  });
}
