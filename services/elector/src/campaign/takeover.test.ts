/** The real event loop, with a clock that only the program's work advances. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processClock } from '../time/clock.ts';
import { takeOverIfMany } from './takeover.ts';

for (const workMs of [10, 100]) {
  test(`P15: a program that works for ${workMs} ms at each new leadership gets one of them in a turn`, async (t) => {
    const clock = Object.create(processClock) as typeof processClock;
    let nowMs = 0;
    t.mock.method(clock, 'nowMs', () => nowMs);
    const workOfTurns = [0];
    const program = async (): Promise<void> => {
      // As many steps as lie between a campaign and the body of a `for await` loop, and more.
      for (let step = 0; step < 50; step++) await Promise.resolve();
      nowMs += workMs;
      workOfTurns.push(workOfTurns.pop()! + workMs);
      setImmediate(() => workOfTurns.push(0));
    };
    let announced = 0;
    const each = {
      isAboutToLead: true,
      begin: () => void program(),
      announce: () => (announced += 1),
    };
    await takeOverIfMany(Array<typeof each>(200).fill(each), clock);
    assert.deepEqual([nowMs, Math.max(...workOfTurns), announced], [200 * workMs, workMs, 200]);
  });
}
