import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { encodeRecord } from '@herald/wire';
import { claim, newCache } from '../test-support/fixture.ts';
import { leaderlessMs } from './leadership.ts';

/** Records are valid for 3 s. Each answer is followed by the time for which nobody seems to have led. */
function leaderlessAfter(
  ...answers: { renewal: number; ageMs: number; sentAtMs: number; receivedAtMs?: number }[]
): number[] {
  const cache = newCache();
  const source = { endpoint: 'a:1', nodeId: parseNodeId('a'), via: 'watch' } as const;
  return answers.map(({ ageMs, renewal, sentAtMs, receivedAtMs = sentAtMs }) => {
    const carried = { sealed: encodeRecord(claim(7, { renewal })), ageMs, hops: 1 };
    cache.observe({ carried, receivedAtMs, transitMs: receivedAtMs - sentAtMs, source });
    return leaderlessMs(cache);
  });
}

test('P5.12: answers that waited for a paused client are no evidence against the leader', () => {
  const seen = leaderlessAfter(
    { renewal: 0, ageMs: 0, sentAtMs: 0 },
    { renewal: 0, ageMs: 900, sentAtMs: 900, receivedAtMs: 60_000 },
    { renewal: 1, ageMs: 0, sentAtMs: 1_000, receivedAtMs: 60_000 },
    { renewal: 0, ageMs: 1_100, sentAtMs: 1_100, receivedAtMs: 60_000 },
  );
  assert.deepEqual(seen, [0, 0, 0, 0]);
});

test('P5.12: a vacancy counts in full, also if it began while the client was paused', () => {
  const seen = leaderlessAfter(
    { renewal: 1, ageMs: 0, sentAtMs: 1_000, receivedAtMs: 60_000 },
    { renewal: 1, ageMs: 59_000, sentAtMs: 60_000 },
  );
  assert.deepEqual(seen, [0, 56_000]);
});

test('P5.12: a member that has missed a renewal shows only the time since that renewal', () => {
  const seen = leaderlessAfter(
    { renewal: 9, ageMs: 0, sentAtMs: 9_000 },
    { renewal: 0, ageMs: 10_000, sentAtMs: 10_000 },
    { renewal: 0, ageMs: 20_000, sentAtMs: 20_000 },
  );
  assert.deepEqual(seen, [0, 0, 8_000]);
});
