/** P15: a healthy leader keeps leading, what that costs etcd, and what the log says if it does not. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ITxnRequest } from 'etcd3';
import { checkCostOfSlowEtcd, costOf, slowDown } from './cost.ts';
import { clusterPath } from './lines.ts';
import { endpoints, type Machine } from './machine.ts';
import { lost, type Call } from './network.ts';
import { ordinaryEvents, survive, type OrdinaryEvent } from './ordinary-events.ts';
import { candidacyOf, election, join, reads, threeInLine, untilLeads, writes } from './scene.ts';
import { World } from './world.ts';

function readsValues(call: Call): boolean {
  const [first] = (call.request as ITxnRequest).success ?? [];
  return reads(call) && first?.request_range?.revision !== undefined;
}

async function keepsLeading(world: World, machine: Machine, forMs: number): Promise<boolean> {
  const { isLeader } = candidacyOf(machine).currentLeadership()!;
  await world.run(forMs);
  return isLeader();
}

describe('a leader', () => {
  for (const name of Object.keys(ordinaryEvents) as OrdinaryEvent[]) {
    test(`P15.1: keeps leading through ${name} at its limit`, async () => {
      for (const ttlSeconds of [3, 30]) {
        const world = new World({ ttlSeconds });
        await untilLeads(world, world.add('a'));
        for (let count = 0; count < 12; count++) {
          await assert.doesNotReject(survive(world, name, 1));
        }
      }
    });
  }

  for (const [ttlSeconds, replyMs] of [
    [3, 750],
    [30, 7_500],
  ] as const) {
    test(`P15.1: is succeeded although etcd answers after ${replyMs} ms of a lease of ${ttlSeconds} s`, async () => {
      const { world, a, b } = await threeInLine({ ttlSeconds });
      slowDown(world, replyMs);
      assert.ok(await keepsLeading(world, a, 2 * world.ttlMs));
      a.crash(Infinity);
      await untilLeads(world, b, 2 * world.ttlMs);
      assert.ok(await keepsLeading(world, b, 2 * world.ttlMs));
    });
  }

  for (const [ttlSeconds, replyMs] of [
    [3, 750],
    [30, 2_500],
  ] as const) {
    test(`is elected at an etcd that answers after ${replyMs} ms from the start`, async () => {
      const world = new World({ ttlSeconds, password: 'secret' });
      const user = { username: 'herald', password: 'secret' };
      const a = world.add('a', { etcd: { endpoints, user, waitMs: 60_000 } });
      slowDown(world, replyMs);
      await untilLeads(world, a, 120_000);
      assert.ok(await keepsLeading(world, a, 2 * world.ttlMs));
    });
  }

  test('P15.2: gives up on each call after a callTimeoutMs that the program has set', async () => {
    const world = new World();
    const a = await join(world, 'a', { etcd: { endpoints, callTimeoutMs: 300 } });
    slowDown(world, 400);
    assert.equal(await keepsLeading(world, a, 3_000), false);
  });

  test('P15.1: renews while it cannot fetch values or write', async () => {
    const { world, a } = await threeInLine();
    a.network.disturb((call) => (readsValues(call) || writes(call) ? lost : undefined));
    await join(world, 'd');
    assert.ok(await keepsLeading(world, a, 15_000));
  });

  test('P15.1: overcomes a stale read while its renewals overlap', async () => {
    const world = new World();
    const a = await join(world, 'a');
    slowDown(world, 300);
    await world.run(2_000);
    world.etcd.staleRevisions = 100;
    assert.ok(await keepsLeading(world, a, 6_000));
  });

  test('P1.4: counts no keep-alive of a deposed Raft leader, although its reads reach the others', async () => {
    const world = new World();
    const a = await join(world, 'a');
    world.etcd.model.changeLeader();
    a.network.disturb(({ method }) => ({ isInMinority: method === 'leaseKeepAlive' }));
    assert.equal(await keepsLeading(world, a, 2_700), false);
  });

  for (const deposed of endpoints) {
    test(`P15.2: leaves a deposed Raft leader at ${deposed}`, async () => {
      const world = new World();
      const a = await join(world, 'a');
      world.etcd.model.changeLeader();
      a.network.disturb(({ endpoint }) => ({ isInMinority: endpoint === deposed }));
      assert.ok(await keepsLeading(world, a, 10_000));
    });
  }

  for (const others of [0, 100]) {
    test(`P1.4: ends with the first renewal after its key is gone, beside ${others} other keys`, async () => {
      const world = new World();
      const put = (n: number) =>
        world.etcd.put(Buffer.from(`${clusterPath}/${election}/x/${n}`), '');
      for (let n = 0; n < others; n++) put(n);
      const a = await join(world, 'a');
      await world.run(2_100);
      a.network.disturb(({ method }) => (method === 'watch' ? lost : undefined));
      world.lines.take(() => true);
      world.etcd.delete(world.lines.of(election)[0]!.key);
      // The number of keys stays the same.
      put(others);
      assert.equal(await keepsLeading(world, a, 520), false);
    });
  }
});

describe('a standby', () => {
  test('P1.4: does not lead by a slow read of a key that a later renewal has found missing', async () => {
    const world = new World();
    const a = world.add('a');
    a.network.disturb((call) =>
      call.method === 'watch' ? lost : readsValues(call) ? { replyMs: 1_500 } : undefined,
    );
    await world.until('its key is there', () => world.lines.of(election).length === 1);
    await world.run(100);
    world.lines.take(() => true);
    world.etcd.delete(world.lines.of(election)[0]!.key);
    await world.run(2_000);
    assert.equal(world.checks.figures.leaderships, 0);
  });

  for (const stalled of endpoints) {
    test(`P15.2: leaves ${stalled} if that member answers only keep-alives, and takes over at once`, async () => {
      const { world, a, b } = await threeInLine();
      b.network.disturb(({ endpoint, method }) =>
        endpoint === stalled && method !== 'leaseKeepAlive' ? lost : undefined,
      );
      await world.run(6_000);
      assert.equal(b.network.connections.open, 1);
      void candidacyOf(a).stepDown('test');
      await untilLeads(world, b, 100);
    });
  }

  test('P15.1: makes way if it can renew its lease but cannot read its election', async () => {
    const { world, a, b, c } = await threeInLine();
    b.network.disturb((call) => (readsValues(call) ? lost : undefined));
    await join(world, 'd');
    a.crash(Infinity);
    await assert.doesNotReject(untilLeads(world, c, 12_000));
  });
});

describe('the cost', () => {
  test('P6.1: at rest, three electors have one connection each, and send 8.3 calls a second', async () => {
    const { world } = await threeInLine();
    await world.run(2_000);
    assert.deepEqual(await costOf(world, 10_000), { perSecond: 8.3, dials: 0, open: 3 });
  });

  test('P15.3: a busy process opens no connection', async () => {
    const { world } = await threeInLine();
    ordinaryEvents.busyProcess(world, 1);
    assert.equal((await costOf(world, 6_000)).dials, 0);
  });

  test('P15.3: five electors at a slow etcd open their spares once, and then send twice as much', (t) =>
    checkCostOfSlowEtcd(t, 5));
});

describe('P15.4: the log', () => {
  const cases: readonly [RegExp, (world: World, a: Machine) => unknown][] = [
    [
      /lease lost, because this process was blocked for 3\d{3} ms/,
      (_, a) => a.life.process.pause(3_900),
    ],
    [/lease lost, because etcd was unreachable/, (world) => world.etcd.stop(5_000)],
    [/lease lost, because etcd was slow or unreachable/, (_, a) => a.network.disturb(() => lost)],
    [
      /only just in time +etcd was slow: its last answer took 15\d\d ms a lease of 6 s/,
      (world) => slowDown(world, 1_500),
    ],
    [/only just in time +this process was blocked/, (_, a) => a.life.process.pause(2_000)],
  ];
  for (const [expected, fault] of cases) {
    test(`has ${expected.source}`, async () => {
      const lines: string[] = [];
      const world = new World({ log: (_, line) => lines.push(line) });
      const a = await join(world, 'a');
      await world.run(3_200);
      assert.doesNotMatch(lines.join('\n'), /lease lost|only just/);
      fault(world, a);
      await world.run(5_000);
      assert.match(lines.join('\n'), expected);
    });
  }
});
