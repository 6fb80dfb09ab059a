/**
 * P1 with `surviveOutageMs`. Each test scripts a schedule in which one broken rule would let a leader's deadline
 * outlast what protects it. The world's checks fail at that moment (`pledges.ts`), so most tests assert only that the
 * schedule has happened, and that the leadership has ended.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Machine } from './machine.ts';
import { lost, type Fate } from './network.ts';
import { isAboutBackers } from './outage-faults.ts';
import {
  backed,
  cutOff,
  leaderLease,
  leaderList,
  longLeaseMs,
  renews,
  untilBackers,
  withOption,
  writesBackers,
} from './outage-scene.ts';
import { candidacyOf, election, join, untilLeads } from './scene.ts';
import { World } from './world.ts';

const leads = (machine: Machine): boolean => candidacyOf(machine).isLeader();

function untilEnds(world: World, machine: Machine, withinMs: number): Promise<void> {
  return world.until(`${machine.id} ends`, () => !leads(machine), withinMs);
}

function disturbLists(machine: Machine, fate: Fate): () => void {
  return machine.network.disturb((call) => (writesBackers(call) ? fate : undefined));
}

async function pause(world: World, machine: Machine): Promise<void> {
  machine.call((runtime) => runtime.pause());
  await world.until('it is paused', () => candidacyOf(machine).state === 'paused');
}

/** Makes the leader empty its list: its only backer leaves the election, and does not answer for a moment. */
function loseBacker(world: World, backer: Machine): Promise<void> {
  world.pledges.disturb(() => lost, 1_000);
  return pause(world, backer);
}

/** Runs until `a` has sent a renewal whose answer is late by `replyMs`. No later renewal reaches the pulse. */
async function lastRenewal(world: World, a: Machine, replyMs: number): Promise<void> {
  const pulse = world.pledges.pulseOf(leaderLease(world));
  let count = 0;
  a.network.disturb((call) => (renews(pulse, call) ? (count++ ? lost : { replyMs }) : undefined));
  await world.until('the last renewal', () => count > 0);
}

describe('a renewal', () => {
  test('P1.15: does not count without the pulse', async () => {
    const { world, a, b } = await backed(['b']);
    await lastRenewal(world, a, 0);
    await untilLeads(world, b, 2.5 * world.ttlMs);
  });

  test('P1.15: does not count without the long lease', async () => {
    const { world, a } = await backed(['b']);
    const long = leaderLease(world);
    a.network.disturb((call) => (renews(long, call) ? lost : undefined));
    await untilEnds(world, a, longLeaseMs);
  });

  test('P1.1: the first deadline counts from the request for the two leases', async () => {
    const world = new World();
    const a = world.add('a', withOption);
    a.network.disturb(({ method }) => {
      if (method === 'leaseKeepAlive') return lost;
      return method === 'leaseGrant' ? { replyMs: 1_500 } : undefined;
    });
    await untilLeads(world, a);
    await untilEnds(world, a, 1_500);
  });

  test('P1.15: the list and the pulse exist before any key in an election', async () => {
    const world = new World();
    const a = world.add('a', withOption);
    const end = disturbLists(a, lost);
    await world.run(10_000);
    assert.deepEqual(world.lines.of(election), []);
    end();
    await untilLeads(world, a);
  });
});

describe('pledges', () => {
  test('P1.16: are needed from both backers', async () => {
    const { world, a, c } = await backed(['b', 'c']);
    world.pledges.disturb((_, to) => (to === c ? lost : undefined));
    world.etcd.stop(20_000);
    await untilEnds(world, a, world.ttlMs);
  });

  test('P1.16: are not replaced by the pledge of one backer beside the refusal of another', async () => {
    const { world, a, c } = await backed(['b', 'c']);
    world.etcd.stop(20_000);
    c.crash(Infinity);
    await untilEnds(world, a, world.ttlMs);
  });

  test('P1.16: count from the asking, however late their answers are', async () => {
    const { world, a } = await backed(['b']);
    world.pledges.disturb(() => ({ replyMs: 900 }));
    world.etcd.stop(20_000);
    await world.run(10_000);
    assert.ok(leads(a));
  });

  test('P1.16: end before the long lease does, even by a clock that is 3 % slow', async () => {
    const world = new World();
    const elector = { surviveOutageMs: 300_000 };
    const a = world.add('a', elector, { rate: 0.97 });
    await untilLeads(world, a);
    const b = await join(world, 'b', elector);
    await untilBackers(world, 1);
    cutOff([a, b]);
    await world.run(300_000);
    assert.ok(leads(a));
    await untilEnds(world, a, 15_000);
  });

  test('P1.1: do not bring back a leader whose deadline has passed', async () => {
    const { world, a, b } = await backed(['b']);
    cutOff([a, b]);
    await world.until('a pledge', () => world.pledges.figures.pledges > 0);
    // The answer waits in the socket, and is read before any timer fires.
    a.life.process.pause(candidacyOf(a).leadingForMs() + 10, true);
    await world.until('it wakes up', () => a.life.process.isRunning);
    await world.run(100);
    assert.ok(!leads(a));
  });

  test('P1.19: cannot come from a restarted backer', async () => {
    const { world, a, b } = await backed(['b']);
    disturbLists(a, lost);
    b.crash(100);
    await world.run(world.ttlMs + 2_000);
    assert.equal(candidacyOf(b).state, 'waiting');
    world.etcd.stop(20_000);
    await untilEnds(world, a, world.ttlMs);
  });

  test('P1.19: end when a backer notices that etcd has lost its history', async () => {
    const world = new World();
    const backup = world.etcd.model.snapshot();
    const [a, b] = [await join(world, 'a', withOption), await join(world, 'b', withOption)];
    await untilBackers(world, 1);
    cutOff([a]);
    world.etcd.stop(500, () => {
      world.pledges.take();
      world.lines.endLineage(() => world.etcd.model.restore(backup, {}));
    });
    await world.until('b refuses etcd', () => candidacyOf(b).state === 'refusing');
    await untilEnds(world, a, world.ttlMs);
  });
});

describe('the list of backers', () => {
  test('P1.16: lets no pledge count while it may still be empty', async () => {
    const world = new World();
    const a = await join(world, 'a', withOption);
    disturbLists(a, lost);
    await join(world, 'b', withOption);
    await world.run(2_000);
    world.etcd.stop(20_000);
    await untilEnds(world, a, world.ttlMs);
    assert.ok(world.pledges.figures.pledges > 0);
  });

  test('P1.17: lets no pledge count once it may have become empty', async () => {
    const { world, a, b } = await backed(['b']);
    disturbLists(a, { replyMs: Infinity });
    await loseBacker(world, b);
    await untilBackers(world, 0);
    world.etcd.stop(20_000);
    await untilEnds(world, a, world.ttlMs);
  });

  test('P1.17: needs a new backer before etcd has confirmed the write', async () => {
    const { world, a } = await backed(['b']);
    disturbLists(a, { replyMs: Infinity });
    await join(world, 'c', withOption);
    await untilBackers(world, 2);
    world.etcd.stop(20_000);
    await world.run(10_000);
    assert.ok(leads(a));
  });

  test('P1.17: needs a former backer until etcd has confirmed the write', async () => {
    const { world, a, c } = await backed(['b', 'c']);
    disturbLists(a, lost);
    await pause(world, c);
    await world.run(2_000);
    world.etcd.stop(20_000);
    await world.run(10_000);
    assert.ok(leads(a));
  });

  test('P1.17: is not changed by a write that arrives after a later one', async () => {
    const { world, a, b } = await backed(['b']);
    let count = 0;
    a.network.disturb((call) => (writesBackers(call) && !count++ ? { requestMs: 12_000 } : {}));
    await loseBacker(world, b);
    await world.until('the list is emptied', () => count > 0);
    b.call((runtime) => runtime.resume());
    await world.run(6_000);
    cutOff([a, b]);
    await world.run(10_000);
    assert.ok(leads(a));
  });

  for (const [replyMs, title] of [
    [0, 'does not change while the deadline rests on pledges'],
    [1_200, 'decides whose pledges are needed when the answers arrive'],
  ] as const) {
    test(`P1.17: ${title}`, async () => {
      const { world, a } = await backed(['b']);
      await lastRenewal(world, a, 2_000);
      const c = await join(world, 'c', withOption);
      world.pledges.disturb((_, to) => (to === c ? { requestMs: Infinity } : { replyMs }));
      await world.run(2_500);
      assert.equal(leaderList(world)?.backers.length, replyMs === 0 ? 1 : 2);
      await untilEnds(world, a, 2 * world.ttlMs);
    });
  }
});

describe('a revocation', () => {
  test('P1.18: waits for the pledge, so a leader that alone has lost etcd is replaced after two leases', async () => {
    const { world, a, b } = await backed(['b', 'c']);
    cutOff([a]);
    await world.run(world.ttlMs + 500);
    assert.ok(leads(a));
    await untilLeads(world, b, world.ttlMs + 500);
  });

  test('P1.18: is not for an elector that the list does not name', async () => {
    const { world, a, b, c } = await backed(['b', 'c', 'd']);
    cutOff([a, b, c]);
    await world.run(20_000);
    assert.ok(leads(a));
  });

  for (const isStale of [false, true]) {
    const reads = isStale ? 'even if its reads are stale' : 'although an earlier read allowed it';
    test(`P1.18: is not for a backer that the list has dropped, ${reads}`, async () => {
      const { world, a, b, c } = await backed(['b', 'c']);
      const lease = leaderLease(world);
      await lastRenewal(world, a, 2_000);
      // The write without `b` begins before the first pledge counts, and arrives after the pulse has expired.
      world.pledges.disturb(() => ({ replyMs: 1_100 }), 2_100);
      disturbLists(a, { requestMs: 1_800 });
      await pause(world, b);
      await world.run(2_500);
      cutOff([c]);
      const pulse = world.pledges.pulseOf(lease) ?? 0n;
      await world.until('no pulse', () => world.etcd.model.leaseEndsAtMs(pulse) === undefined);
      await world.run(20);
      assert.equal(leaderList(world)?.backers.length, 2);
      const revision = (): number => Number(world.etcd.model.status({}).header.revision);
      const seen = revision();
      b.network.disturb((call) => {
        if (!isStale || call.method === 'leaseRevoke' || call.method === 'status') return {};
        if (call.method !== 'txn' || !isAboutBackers(call)) return lost;
        world.etcd.staleRevisions = revision() - seen;
        return {};
      });
      await untilBackers(world, 1);
      await world.run(20);
      // Otherwise a read of `a` could get the stale answer.
      cutOff([a]);
      await world.run(15_000);
      assert.ok(leads(a));
    });
  }

  test('P1.18: is not made if the list cannot be read', async () => {
    const { world, a, b } = await backed(['b']);
    const lease = leaderLease(world);
    a.crash(Infinity);
    const key = Buffer.from(`herald/default/.backers/${lease.toString(16)}`);
    world.etcd.put(key, '{"process":"1"}', lease);
    await world.run(20_000);
    assert.ok(!leads(b));
    await untilLeads(world, b, longLeaseMs);
  });
});
