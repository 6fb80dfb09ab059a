/** A takeover of many elections, and who vouches meanwhile. `takeover.slow.test.ts` has more cases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LeaderRecord } from '@herald/core';
import { takeover } from './takeover-scene.ts';

test('P13.9: a successor begins many leaderships before it publishes more than one record', async () => {
  const { announced, led, world } = await takeover({ workMs: 1 });
  await world.until('b leads everywhere', () => led() === 101);
  assert.equal(announced(), 1);
  await world.until('b has published all', () => announced() === 101, 10);
});

test('P13.10: a leader whose renewals are late is vouched for only when none of its records arrives any more', async (t) => {
  const { b, led, vouched, world } = await takeover();
  const { gossip } = b.life;
  const publish = gossip.publish.bind(gossip);
  t.mock.method(gossip, 'publish', (record: LeaderRecord) =>
    record.version.renewal === 0 ? publish(record) : true,
  );
  await world.until('b leads everywhere', () => led() === 101, 15_000);
  assert.deepEqual(vouched(), []);
  await world.until('c vouches', () => vouched().length > 0, 1_000);
});
