/**
 * Tests auth tokens against a real three-member etcd, in which each member expires a token after a few seconds without
 * use.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { eventually, startEtcd } from '@herald/testbed';
import { ElectorClock, processClock } from '../time/clock.ts';
import { Etcd } from './etcd.ts';

const user = { username: 'herald', password: 'secret' };
const tokenTtlSeconds = 4;

class SkippingClock extends ElectorClock {
  skippedMs = 0;

  nowMs(): number {
    return processClock.nowMs() + this.skippedMs;
  }

  dayMs(): number {
    return processClock.dayMs();
  }

  startTimer(delayMs: number, then: () => void): () => void {
    return processClock.startTimer(delayMs, then);
  }
}

for (const isKeptAlive of [true, false]) {
  const title = isKeptAlive
    ? 'P15.6: keep-alives keep the auth token valid on an etcd member that gets no other calls'
    : 'P15.5: an auth token that has expired on an etcd member is replaced without failing a call';
  test(title, async () => {
    const flags = [`--auth-token-ttl=${tokenTtlSeconds}`];
    await using etcd = await startEtcd({ members: 3, flags });
    await etcd.admitOnly(user, 'herald/');
    const clock = new SkippingClock();
    using client = new Etcd({
      endpoints: etcd.endpoints,
      access: { user: () => user },
      callTimeoutMs: 30_000,
      random: () => 0,
      clock,
    });
    const { leaseId } = await client.grant(60);
    const { token } = client.leaseRoute;
    // etcd looks for expired tokens once a second.
    for (let count = 0; count < 2 * (tokenTtlSeconds + 2); count++) {
      if (isKeptAlive) clock.skippedMs += 120_000;
      await client.readLineage('herald/mark');
      await delay(500);
    }
    await etcd.members[0]!.stop();
    await Promise.all([
      client.readLineage('herald/mark'),
      client.renew({ leaseId, ttlMs: 60_000 }),
    ]);
    assert.equal(client.leaseRoute.token === token, isKeptAlive);
  });
}

test('P15.6: refreshing the auth token does not fetch it from an endpoint of a different etcd cluster', async () => {
  await using right = await startEtcd();
  await using wrong = await startEtcd();
  const options = { access: { user: () => user }, callTimeoutMs: 30_000, random: () => 0 };
  for (const etcd of [right, wrong]) await etcd.admitOnly(user, 'herald/');
  // Advance the other cluster's Raft log. A token contains a Raft index, and etcd rejects it only after reaching that
  // index.
  using other = new Etcd({ ...options, endpoints: wrong.endpoints });
  for (let count = 0; count < 10; count++) await other.grant(60);
  const clock = new SkippingClock();
  using client = new Etcd({
    ...options,
    endpoints: [...right.endpoints, ...wrong.endpoints],
    clock,
  });
  const { clusterId } = await client.readLineage('herald/mark');
  const { token } = client.leaseRoute;
  clock.skippedMs += 120_000;
  await client.readLineage('herald/mark');
  await eventually('a new token', () => client.leaseRoute.token !== token);
  assert.equal((await client.readLineage('herald/mark')).clusterId, clusterId);
});
