import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress } from '@herald/core';
import { claim, electorOf, failureOf, fixture, type Fixture } from '../test-support/fixture.ts';
import { WatchedFleet } from '../test-support/fleet.ts';
import { Targets, parseAllowTargets } from './targets.ts';

const address = parseAddress;

test('once a member list is set, mayAsk allows only seeds, members and allowTargets', () => {
  const targets = new Targets([address('seed:1')], parseAllowTargets(['*.svc:80', '10.0.*:*']));
  assert.ok(targets.mayAsk('stranger:1'));
  targets.setMembers([address('member:1')]);
  for (const each of ['seed:1', 'member:1', 'a.svc:80', 'a.b.SVC:80', '10.0.3.4:9']) {
    assert.ok(targets.mayAsk(each), each);
  }
  for (const each of ['stranger:1', 'seed:2', 'a.svc:8080', 'svc:80', 'xsvc:80', '10x0.1:9']) {
    assert.ok(!targets.mayAsk(each), each);
  }
  targets.setMembers([address('other:1')]);
  assert.ok(!targets.mayAsk('member:1'), 'what is listed replaces what was');
});

test('* in an allowTargets pattern matches anything but a colon', () => {
  const targets = new Targets([], parseAllowTargets(['10.*:80']));
  assert.ok(targets.allows('10.1.2.3:80'));
  assert.ok(!targets.allows('10.1.2.3:81:80'));
  assert.ok(!targets.allows('evil:80'));
  assert.ok(
    new Targets(
      [],
      parseAllowTargets((text) => text === 'x:1'),
    ).allows('x:1'),
  );
  assert.ok(!new Targets([]).allows('x:1'));
});

test('an invalid pattern is refused with its position in the list', () => {
  for (const pattern of ['', 'host', 'host:', 'host:80x', 'two words:80']) {
    assert.throws(() => parseAllowTargets(['ok:1', pattern]), {
      code: 'INVALID_ARGUMENT',
      message: /^allowTargets\[1\]: must be host:port/,
    });
  }
  assert.throws(() => parseAllowTargets(Array.from({ length: 65 }, () => 'a:1')), {
    code: 'INVALID_ARGUMENT',
    message: /^allowTargets: must have at most 64 entries/,
  });
});

/** Node a:1 names a false address for leader 7. The other nodes are honest. */
function withLiar(f: Fixture, epoch = 7): void {
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(claim(7));
  const lie = claim(epoch);
  f.network.at('a:1').hold({ ...lie, leader: { ...lie.leader, address: 'evil:80' } });
}

test('with allowTargets, a node that reports a false leader address causes at most one extra request', async () => {
  for (const epoch of [7, 1_000_000]) {
    for (let seed = 1; seed <= 10; seed++) {
      await using f = fixture({ seed, allowTargets: ['leader-*:80'] });
      withLiar(f, epoch);
      const leader = await f.client.getLeader();
      assert.equal(leader.address, 'leader-7:80');
      assert.ok(leader.attempts.length <= 2);
      assert.equal(f.clock.nowMs(), 0);
    }
  }
});

test('REJECTED quotes the address that is not allowed', async () => {
  await using f = fixture({ allowTargets: ['leader-*:80'] });
  const lie = claim(7);
  for (const seed of ['a:1', 'b:1', 'c:1']) {
    f.network.at(seed).hold({ ...lie, leader: { ...lie.leader, address: 'evil:80' } });
  }
  const error = failureOf(f.client.getLeader({ timeoutMs: 200 }));
  await f.clock.advance(200);
  assert.equal((await error).code, 'REJECTED');
  assert.match(
    (await error).message,
    /named a leader at evil:80, which allowTargets does not allow/,
  );
  assert.equal(f.client.leader, undefined);
});

test('a watch ignores a disallowed leader address and moves to another node', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    await using f = fixture({ seed, allowTargets: ['leader-*:80'] });
    withLiar(f);
    const next = f.client.watchLeader().next();
    await f.clock.advance(1_000);
    const { value } = await next;
    assert.ok(value?.status === 'current');
    assert.equal(value.address, 'leader-7:80');
  }
});

test('without allowTargets, work reaches the real leader even if one node reports a false address', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    await using f = fixture({ seed });
    withLiar(f);
    const call = f.client.withLeader(async (leader) => {
      if (leader.address === 'leader-7:80') return leader.epoch;
      const message = `connect ECONNREFUSED ${leader.address}`;
      throw Object.assign(new Error(message), { code: 'ECONNREFUSED', syscall: 'connect' });
    });
    await f.clock.advance(700);
    // The honest nodes get a renewal, while the dishonest node keeps its false address.
    for (const node of ['b:1', 'c:1']) f.network.at(node).hold(claim(7, { renewal: 1 }));
    await f.clock.advance(2_800);
    assert.equal(await call, 7n);
  }
});

test("P13.4: the client follows a seed's redirect only if the seed lists the target as a member", async () => {
  for (const listedBy of ['a:1', 'b:1']) {
    await using f = fixture({ seeds: ['a:1', 'b:1'], cacheMs: 0, random: () => 0 });
    const [a, b, hinted] = [f.network.at('a:1'), f.network.at('b:1'), f.network.at('x:1')];
    for (const node of [a, b]) node.hold(claim(9));
    await f.client.getLeader();
    await f.clock.advance(1);
    a.ask = [hinted.address];
    hinted.hold(claim(11));
    f.network.at(listedBy).members = [hinted.address];
    const call = f.client.getLeader({ minEpoch: 10n, timeoutMs: 2_000 }).catch(() => undefined);
    await f.clock.advance(2_000);
    const isFollowed = f.network.questions.some(({ endpoint }) => endpoint === hinted.address);
    assert.equal(isFollowed, listedBy === 'a:1');
    assert.equal((await call)?.epoch, isFollowed ? 11n : undefined);
  }
});

test('P13.4: a node that is no seed cannot confirm its own redirect', async () => {
  for (const isListedByOthers of [false, true]) {
    await using fleet = new WatchedFleet({ seeds: 'electors', electors: 1, nodes: 3 });
    await fleet.start();
    const { watched } = fleet;
    for (const each of isListedByOthers ? [] : fleet.nodes.filter((node) => node !== watched)) {
      const before = each.list();
      each.list = () => before;
    }
    fleet.cutOff.add(watched);
    fleet.addNode();
    const target = fleet.nodes.at(-1)!.address;
    watched.ask = [target];
    fleet.elect(2);
    const call = fleet.client.getLeader({ minEpoch: 2n });
    await fleet.time.advance(100);
    const { attempts, redirects } = await call;
    const outcome = attempts.find(({ endpoint }) => endpoint === target)?.outcome;
    assert.deepEqual([outcome, redirects], isListedByOthers ? ['current', 1] : ['not-listed', 0]);
  }
});

test('verify asks an elector that has just joined', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7));
  await f.client.getLeader();
  await f.clock.advance(1);
  f.network.at('a:1').hold(claim(9));
  f.network.at(electorOf(9)).hold(claim(9));
  f.network.at(electorOf(9)).leadsUntilMs = 60_000;
  const leader = await f.client.getLeader({ verify: true, minEpoch: 9n });
  assert.equal(leader.verified, true);
  assert.equal(f.clock.nowMs(), 1);
});
