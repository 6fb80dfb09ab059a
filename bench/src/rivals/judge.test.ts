import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judge, type Entry } from './judge.ts';

const trial = { beginMs: 0, endMs: 10_000, leader: 'a' };

function serving(host: string, fromMs: number, toMs: number): Entry[] {
  const ticks = Array.from({ length: (toMs - fromMs) / 50 + 1 }, (_, tick) => fromMs + 50 * tick);
  return ticks.flatMap((atMs) => [
    { is: 'accepts', atMs, host },
    { is: 'ran', atMs, host, id: `${host}${atMs}` },
    { is: 'succeeded', atMs, id: `${host}${atMs}` },
  ]);
}

test('an outage is the sum of all interruptions, including one that lasts until the end', () => {
  const outcome = judge([...serving('b', 4_000, 9_000), ...serving('a', 0, 1_000)], trial);
  assert.deepEqual([outcome.outageMs, outcome.overlapMs, outcome.lateCalls], [4_000, 0, 0]);
});

test('a frozen leader overlaps with its successor only after it resumes', () => {
  const history = [serving('a', 0, 100), serving('b', 3_000, 10_000), serving('a', 8_000, 8_100)];
  const { overlapMs, lateCalls } = judge(history.flat(), trial);
  assert.deepEqual({ overlapMs, lateCalls }, { overlapMs: 100, lateCalls: 3 });
});

test('a failed call counts if it was in flight during the trial', () => {
  const history = [-6_000, -10, 9_000, 11_000].flatMap((atMs): Entry[] => [
    { is: 'sent', atMs, id: `${atMs}` },
    { is: 'failed', atMs: atMs + 5_000, id: `${atMs}`, reason: `${atMs}` },
  ]);
  assert.deepEqual(judge(history, trial).reasons, ['-10', '9000']);
});

test("the time from the store's return is reported only if calls were interrupted", () => {
  const back: Entry = { is: 'store-back', atMs: 5_000 };
  assert.equal(judge([back, ...serving('a', 5_700, 10_000)], trial).returnMs, 700);
  assert.equal(judge([back, ...serving('a', 0, 10_000)], trial).returnMs, undefined);
});
