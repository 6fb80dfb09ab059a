import assert from 'node:assert/strict';
import { it } from 'node:test';
import { LogThrottle } from './log-throttle.ts';

it('a continuous event ends up being logged once a minute, with the number of suppressed ones', () => {
  let nowMs = 0;
  const throttle = new LogThrottle(() => nowMs);
  const passed: string[] = [];
  const happen = (): void => {
    const suppressed = throttle.admit('flood');
    if (suppressed !== undefined) passed.push(`${nowMs / 1_000} s: ${suppressed}`);
  };
  for (; nowMs <= 190_000; nowMs += 1_000) happen();
  assert.equal(throttle.admit('another'), 0);
  nowMs = 400_000;
  happen();
  nowMs += 10_000;
  happen();
  assert.deepEqual(passed, [
    '0 s: 0',
    '10 s: 9',
    '30 s: 19',
    '70 s: 39',
    '130 s: 59',
    '190 s: 59',
    '400 s: 0',
    '410 s: 0',
  ]);
});
