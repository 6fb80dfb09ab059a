/** An outage of etcd that outlasts all leases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { election, join, reads, threeInLine } from './scene.ts';
import { World } from './world.ts';

test('P15.10: electors ask twice a second at most, and one leads within 0.75 s of the return', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { world } = await threeInLine({ seed });
    world.etcd.stop(65_000);
    await world.run(5_000);
    const before = world.checks.figures.calls;
    await world.run(60_000);
    const perSecond = (world.checks.figures.calls - before) / 3 / 60;
    assert.ok(perSecond <= 2, `${perSecond} requests a second with seed ${seed}`);
    await world.until(`a leader with seed ${seed}`, () => !!world.leaderOf(election), 750);
  }
});

/** The longest pause between an elector's requests during a minute without etcd. */
async function longestPauseMs(world: World): Promise<number> {
  const a = await join(world, 'a');
  world.etcd.stop(65_000);
  await world.run(5_000);
  const times: number[] = [];
  a.network.disturb(({ method }) => {
    if (method === 'leaseRevoke') times.push(world.time.nowMs);
    return undefined;
  });
  await world.run(60_000);
  await world.until('a leader', () => !!world.leaderOf(election), 3_500);
  return Math.max(...times.slice(1).map((atMs, index) => atMs - times[index]!));
}

test('P15.10: electors that have to sign in spread their return over 3 s', async () => {
  const pauseMs = await longestPauseMs(new World({ password: 'secret' }));
  assert.ok(pauseMs > 2_500, `${pauseMs} ms`);
});

test('P15.10: a password does not slow the return while etcd has authentication off', async () => {
  const world = new World();
  world.password = 'unused';
  const pauseMs = await longestPauseMs(world);
  assert.ok(pauseMs > 0 && pauseMs < 750, `${pauseMs} ms`);
});

test('P15.10: an elector goes on reading an etcd that returns, but fails to revoke', async (t) => {
  const { world, b } = await threeInLine();
  const revoke = t.mock.method(world.etcd.model, 'leaseRevoke', () => {
    throw new Error('14 UNAVAILABLE: etcdserver: request timed out');
  });
  world.etcd.stop(10_000);
  await world.run(9_999);
  let hasRead = false;
  b.network.disturb((call) => void (hasRead ||= reads(call)));
  await world.until('it reads', () => hasRead, 1_000);
  assert.ok(revoke.mock.callCount() > 0);
});
