import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Metadata, status } from '@grpc/grpc-js';
import { patienceMs } from '@herald/testbed';
import { LeaderWait } from './leader-wait.ts';

const obstacle = { code: status.UNAVAILABLE, details: 'nobody leads', metadata: new Metadata() };

test('P5.14: a call is held only until its limit', () => {
  const waits = [patienceMs, 0].map(
    (limitMs) => new LeaderWait({ method: 'a', limitMs, pushbackLimitMs: 0, leftMs: Infinity }),
  );
  const held = waits.map((wait) => wait.hold(obstacle));
  for (const wait of waits) wait.release();
  assert.deepEqual(held, [true, false]);
});
