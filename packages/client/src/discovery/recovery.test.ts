/** Minimal regression tests for bugs that `npm run sim -- --scenario clients` found. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeraldClientError } from '../errors.ts';
import { MemoryNetwork, VirtualClock, type MemoryEndpoint } from '../memory/index.ts';
import { claim, fixture } from '../test-support/fixture.ts';
import { WatchedFleet } from '../test-support/fleet.ts';

const oneSeed = { seeds: 'electors', seedCount: 1, electors: 8, nodes: 0 } as const;

test('P5.10: a watch with a slow first answer is reopened promptly, even after failed searches', async () => {
  for (const seed of [1, 2, 3]) {
    await using fleet = new WatchedFleet({ ...oneSeed, electors: 1, seed });
    await fleet.start();
    const only = fleet.watched;
    only.latencyMs = 9_000;
    only.dropWatches();
    await fleet.time.advance(120_000);
    // The next search that opens a watch gets its first answer after 5 s.
    for (let step = 0; step < 2_000 && only.latencyMs > 2; step++) {
      const { length } = fleet.network.questions;
      const isLookupOpen = fleet.network.questions.at(-1)?.what === 'lookup';
      only.latencyMs = isLookupOpen ? 5_000 : 9_000;
      await fleet.time.advance(10);
      const isWatch = fleet.network.questions[length]?.what === 'watch';
      if (isLookupOpen && isWatch) only.latencyMs = 2;
    }
    await fleet.time.advance(5_000);
    assert.ok((await fleet.informedAfterMs(2_000)) < Infinity, `seed ${seed}`);
  }
});

test('P5.10: the client finds a recovered seed within 1 s while all other members refuse connections', async () => {
  for (const seed of [1, 2, 3]) {
    await using fleet = new WatchedFleet({ ...oneSeed, nodes: 30, seed });
    await fleet.start();
    for (const member of [...fleet.electors, ...fleet.nodes]) {
      member.behaviour = 'refuses';
      member.dropWatches();
    }
    await fleet.time.advance(60_000);
    fleet.electors[0]!.behaviour = 'answers';
    assert.ok((await fleet.informedAfterMs(1_000)) < Infinity, `seed ${seed}`);
  }
});

test('P13.2: extra connections opened to find the leader are closed even while the leader is healthy', async () => {
  await using fleet = new WatchedFleet({ nodes: 8 });
  await fleet.start();
  for (const node of fleet.nodes) node.ask = fleet.nodes.map(({ address }) => address);
  const call = fleet.client.getLeader({ minEpoch: 2n, timeoutMs: 500 }).catch(() => undefined);
  await fleet.time.advance(400);
  assert.ok(fleet.client.stats().redirects > 2);
  await fleet.time.advance(1_000);
  await call;
  assert.equal(fleet.connections.size, 2);
});

test('P13.2: redirects are rate-limited when all members have outdated records', async () => {
  await using fleet = new WatchedFleet({ nodes: 32 });
  await fleet.start();
  const before = fleet.client.stats().redirects;
  for (let epoch = 2n; epoch < 22n; epoch++) {
    for (const [at, node] of fleet.nodes.entries()) {
      node.ask = [fleet.nodes[(at + Number(epoch)) % 32]!.address];
    }
    void fleet.client.getLeader({ minEpoch: epoch, timeoutMs: 400 }).catch(() => undefined);
    await fleet.time.advance(500);
  }
  const redirects = fleet.client.stats().redirects - before;
  assert.ok(redirects >= 15 && redirects < 30, `${redirects} redirects`);
});

test('P5.10: verify stops waiting for a silent elector when a later leader is known', async () => {
  await using fleet = new WatchedFleet({ electors: 2, nodes: 3 });
  await fleet.start();
  const [successor, former] = fleet.electors;
  fleet.stop(former!, 'hangs');
  const call = fleet.client.getLeader({ verify: true }).then(({ epoch }) => epoch);
  await fleet.time.advance(100);
  successor!.leadsUntilMs = Infinity;
  fleet.elect(2);
  await fleet.time.advance(100);
  assert.equal(await Promise.race([call, Promise.resolve('waits')]), 2n);
});

test('P5.10: a client that can reach only its seeds finds the one seed that is not partitioned', async () => {
  for (const seed of [1, 2, 3]) {
    await using fleet = new WatchedFleet({ nodes: 40, seed });
    const seeds = fleet.nodes.slice(0, 3);
    for (const node of fleet.nodes.slice(3)) node.behaviour = 'refuses';
    await fleet.start(60_000);
    const sound = seeds.find(({ address }) => !fleet.connections.has(address));
    for (const each of seeds) if (each !== sound) fleet.cutOff.add(each);
    fleet.elect(2);
    await fleet.time.advance(260_000);
    assert.ok(fleet.isInformed, `seed ${seed}`);
  }
});

test('P5.10: the client tries a seed in time even if all other members drop its packets', async () => {
  await using fleet = new WatchedFleet({ ...oneSeed, electors: 2, seedCount: 2, nodes: 32 });
  for (const node of fleet.nodes) node.behaviour = 'hangs';
  await fleet.start();
  fleet.cutOff.add(fleet.watched);
  fleet.elect(2);
  await fleet.time.advance(260_000);
  assert.ok(fleet.isInformed);
});

test('P5.10: the client tries a seed in time even if an earlier outage has used up its connection budget', async () => {
  await using fleet = new WatchedFleet({ ...oneSeed, nodes: 20 });
  await fleet.start();
  fleet.vacate();
  await fleet.time.advance(60_000);
  fleet.elect(2);
  await fleet.time.advance(6_000);
  for (const each of [...fleet.electors.slice(1), ...fleet.nodes]) fleet.cutOff.add(each);
  fleet.elect(3);
  await fleet.time.advance(260_000);
  assert.ok(fleet.isInformed);
});

test('P13.2: while all members refuse connections, only channels to seeds, the home and the spare stay open', async () => {
  await using fleet = new WatchedFleet({ ...oneSeed, nodes: 20 });
  await fleet.start();
  for (const each of [...fleet.electors, ...fleet.nodes]) {
    each.behaviour = 'refuses';
    each.dropWatches();
  }
  let fewest = Infinity;
  await fleet.time.advance(10_000);
  for (let step = 0; step < 10; step++) {
    await fleet.time.advance(100);
    fewest = Math.min(fewest, fleet.channels.size);
  }
  assert.ok(fewest <= 3, `${fewest} channels`);
});

test('P5.10: calls succeed while every member has reached its limit of watches', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork(clock);
  const watch = () => {
    throw new HeraldClientError('UNREACHABLE', 'too many watches');
  };
  await using f = fixture({ clock, transport: { ...network.transport(), watch } });
  for (let epoch = 1; epoch < 5; epoch++) {
    for (const seed of ['a:1', 'b:1', 'c:1']) network.at(seed).hold(claim(epoch));
    const call = f.client.getLeader({ minEpoch: BigInt(epoch), timeoutMs: 1_100 });
    await clock.advance(1_100);
    assert.equal((await call).source.via, 'lookup');
  }
  assert.ok(network.questions.length < 50, `${network.questions.length} lookups`);
});

/** Makes a member answer `unknown` for the first election, and normally for all other elections. */
function denyFirstElection(member: MemoryEndpoint): void {
  member.lie = (honest) =>
    honest.carried?.sealed.record.election === 'e0'
      ? { ...honest, carried: undefined, status: 'unknown' }
      : honest;
}

for (const [role, members] of Object.entries({ node: { nodes: 8 }, elector: oneSeed })) {
  test(`P13.2: when one election moves its watch from ${role} to ${role}, the other election follows`, async () => {
    await using fleet = new WatchedFleet({ ...members, elections: 2 });
    await fleet.start();
    const former = fleet.watched;
    denyFirstElection(former);
    await fleet.time.advance(10_000);
    const [first, second] = fleet.watchedFor.values();
    assert.notEqual(first, former.address);
    assert.equal(second, first);
  });
}

test('P13.4: a watch on an elector moves to a node, even if another election already watches a node', async () => {
  for (const seed of [1, 2, 3, 4]) {
    await using fleet = new WatchedFleet({ electors: 1, nodes: 2, elections: 2, seed });
    const roles = () => fleet.elections.map((name) => fleet.watchedFor.get(name)?.split('-')[0]);
    await fleet.start();
    fleet.nodes.forEach(denyFirstElection);
    await fleet.time.advance(30_000);
    // After this vacancy, either election may become overdue last, and so get the next check.
    fleet.vacate();
    await fleet.time.advance(2_000);
    fleet.elect(2);
    await fleet.time.advance(2_000);
    assert.deepEqual(roles(), ['elector', 'node'], `seed ${seed}`);
    for (const node of fleet.nodes) node.lie = undefined;
    await fleet.time.advance(60_000);
    assert.deepEqual(roles(), ['node', 'node'], `seed ${seed}`);
  }
});

test('P13.4: a watch moves from an elector to a node once that node is no longer overloaded', async () => {
  await using fleet = new WatchedFleet({ ...oneSeed, electors: 1, nodes: 1 });
  const node = fleet.nodes[0]!;
  const hasAnswered = () =>
    fleet.client.stats().endpoints.some(({ isSeed, roundTripMs }) => !isSeed && roundTripMs);
  await fleet.start(0);
  for (let step = 0; step < 5_000 && !hasAnswered(); step++) await fleet.time.advance(1);
  node.behaviour = 'busy';
  await fleet.time.advance(500);
  assert.deepEqual([fleet.watched, ...fleet.watchedFor.values()], [node, 'elector-0:1']);
  node.behaviour = 'answers';
  await fleet.time.advance(20_000);
  assert.deepEqual([...fleet.watchedFor.values()], [node.address]);
});

test('P5.10: if one election reaches the seed again, the others do not wait for their silent members', async () => {
  await using fleet = new WatchedFleet({ ...oneSeed, elections: 20 });
  const [only, ...others] = fleet.electors;
  for (const each of others) each.behaviour = 'hangs';
  await fleet.start();
  only!.behaviour = 'refuses';
  only!.dropWatches();
  await fleet.time.advance(30_000);
  only!.behaviour = 'answers';
  assert.ok((await fleet.informedAfterMs(1_600)) < Infinity);
});
