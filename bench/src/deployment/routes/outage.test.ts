import assert from 'node:assert/strict';
import { test } from 'node:test';
import { costOf, isBack, type Call } from './outage.ts';

const [former, successor] = [1, 2];
const change = { atMs: 100, former };

const answered = (sentMs: number, endMs: number, answeredBy = successor): Call => ({
  sentMs,
  endMs,
  answeredBy,
});
const failed = (sentMs: number, endMs: number): Call => ({ sentMs, endMs, failure: 'status 502' });

test("an outage lasts until the successor's first answer, even if no call fails", () => {
  const calls = [answered(90, 110, former), answered(120, 400), answered(170, 300)];
  assert.deepEqual(costOf(calls, change), { outageMs: 200, failed: 0 });
  assert.equal(costOf(calls.slice(0, 1), change).outageMs, Infinity);
});

test('an outage goes on while only some calls reach the successor', () => {
  const calls = [answered(150, 160), failed(200, 5_200), answered(250, 260)];
  assert.deepEqual(costOf(calls, change), { outageMs: 160, failed: 1 });
});

test('a failure counts if the call was in flight at the change, but not if it had ended', () => {
  assert.equal(costOf([failed(0, 50), failed(90, 110), answered(150, 160)], change).failed, 1);
});

test('a route is back after a calm second, unless a call still hangs', () => {
  const calls = [answered(150, 160), { sentMs: 1_150, endMs: Infinity }];
  assert.equal(isBack(calls, change, 1_159), false);
  assert.equal(isBack(calls, change, 1_160), true);
  assert.equal(isBack(calls, change, 2_151), false);
});
