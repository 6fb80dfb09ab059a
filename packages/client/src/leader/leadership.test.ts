import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { encodeRecord } from '@herald/wire';
import { claim, newCache } from '../test-support/fixture.ts';
import { leaderlessMs } from './leadership.ts';

/** Feeds the answers to a cache, and returns `leaderlessMs` after each one. Records are valid for 3 s. */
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

test('P5.12: leaderlessMs stays 0 if answers were delayed only by a stall of the client', () => {
  const seen = leaderlessAfter(
    { renewal: 0, ageMs: 0, sentAtMs: 0 },
    { renewal: 0, ageMs: 900, sentAtMs: 900, receivedAtMs: 60_000 },
    { renewal: 1, ageMs: 0, sentAtMs: 1_000, receivedAtMs: 60_000 },
    { renewal: 0, ageMs: 1_100, sentAtMs: 1_100, receivedAtMs: 60_000 },
  );
  assert.deepEqual(seen, [0, 0, 0, 0]);
});

test('P5.12: leaderlessMs counts a real leaderless period even if the client was stalled during it', () => {
  const seen = leaderlessAfter(
    { renewal: 1, ageMs: 0, sentAtMs: 1_000, receivedAtMs: 60_000 },
    { renewal: 1, ageMs: 59_000, sentAtMs: 60_000 },
  );
  assert.deepEqual(seen, [0, 56_000]);
});

test('P5.12: if a member sends an outdated renewal, leaderlessMs counts from the newest known renewal', () => {
  const seen = leaderlessAfter(
    { renewal: 9, ageMs: 0, sentAtMs: 9_000 },
    { renewal: 0, ageMs: 10_000, sentAtMs: 10_000 },
    { renewal: 0, ageMs: 20_000, sentAtMs: 20_000 },
  );
  assert.deepEqual(seen, [0, 0, 8_000]);
});
