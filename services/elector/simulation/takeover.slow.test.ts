/** More cases of a takeover of many elections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ITxnRequest } from 'etcd3';
import { runtimeOf } from '#src/candidacy';
import { takeover } from './takeover-scene.ts';

test('P13.9: a successor publishes the record that it is asked for, and only that one', async () => {
  const { announced, b, led, world } = await takeover({ workMs: 1 });
  await world.until('b leads everywhere', () => led() === 101);
  const { carried } = b.life.gossip.answer(world.elections[50]!);
  assert.deepEqual([carried?.sealed.record.issuer, announced()], ['b', 2]);
});

test('P13.9: up to a hundred leaderships have their record when they begin', async () => {
  const { announced, led, world } = await takeover({ count: 100 });
  await world.until('b leads everywhere', () => {
    assert.equal(announced(), led());
    return led() === 100;
  });
});

test('P13.9: the records of slow beginnings follow closely, but no renewal publishes them', async () => {
  const { announced, led, vouched, world } = await takeover({ workMs: 50 });
  let last = { count: 0, atMs: -Infinity };
  await world.until('b leads everywhere', () => {
    const now = { count: announced(), atMs: world.time.nowMs };
    assert.ok(now.count >= led() - 4, `${now.count} of ${led()}`);
    if (now.count > last.count) {
      assert.ok(now.atMs - last.atMs >= 150, 'only at the pace of the takeover');
      last = now;
    }
    return led() === world.elections.length;
  });
  assert.deepEqual(vouched(), []);
});

test('P13.9: a leadership that ends before its turn to be published gets no record', async () => {
  const { b, led, world } = await takeover({ workMs: 1 });
  await world.until('b leads five elections', () => led() === 5);
  const election = world.elections[3]!;
  b.call(() => b.candidacy(election)?.stepDown());
  await world.until('c leads there', () => world.leaderOf(election)?.id === 'c');
  const own = b.life.gossip.published.filter(({ issuer }) => issuer === b.id);
  assert.ok(!own.some((each) => each.election === election && each.kind === 'leader'));
});

test('P13.8: a successor renews its lease and its records during a takeover that outlasts the lease, and needs no help', async () => {
  const { led, vouched, world } = await takeover();
  await world.until('b leads everywhere', () => led() === 101, 15_000);
  await world.run(3_000);
  assert.deepEqual([led(), vouched()], [101, []]);
});

test('P4.3: nobody vouches for a successor whose first record arrives while etcd is asked about its lease', async () => {
  const { b, c, led, vouched, world } = await takeover();
  const isFirst = (): boolean => world.lines.of(world.elections[0]!).length === 2;
  await world.until('the key of a is gone', isFirst);
  b.life.process.pause(500, true);
  let ledWhenAsked: number | undefined;
  c.network.disturb(({ method }) => {
    if (method !== 'leaseTimeToLive') return undefined;
    ledWhenAsked ??= led();
    return { replyMs: 800 };
  });
  await world.until('b leads everywhere', () => led() === 101, 15_000);
  assert.deepEqual([ledWhenAsked, vouched()], [0, []]);
});

test('P15: a successor of a few elections keeps them if its program works for a tenth of the lease at each', async () => {
  const { b, led, world } = await takeover({ count: 20, workMs: 300 });
  await world.until('b leads', () => led() > 0, 15_000);
  const first = world.elections
    .map((each) => runtimeOf(b.candidacy(each)!).campaign.term)
    .find(Boolean);
  await world.until('b leads everywhere', () => led() === 20, 15_000);
  assert.ok(first?.ticket.isLeader());
});

test('a successor that dies with unpublished leaderships is replaced when its lease ends', async () => {
  const { announced, b, c, led, world } = await takeover({ workMs: 1 });
  await world.until('b leads fifty elections', () => led() === 50);
  assert.equal(announced(), 1);
  b.crash(60_000);
  const isNamed = (): boolean =>
    world.elections.every((each) => {
      const record = c.life.gossip.held(each)?.sealed.record;
      return world.leaderOf(each) === c && record?.kind === 'leader' && record.leader.id === c.id;
    });
  await world.until('c leads everywhere, and says so', isNamed, 3_600);
});

test('P13.8: the history is written after a takeover, and not during it', async () => {
  const { b, led, world } = await takeover();
  let ledAtFirstRead: number | undefined;
  b.network.disturb((call) => {
    const keys = (call.request as ITxnRequest).success?.map((each) => each.request_range?.key);
    if (String(keys).includes('.history')) ledAtFirstRead ??= led();
    return undefined;
  });
  await world.until('b turns to the history', () => ledAtFirstRead !== undefined, 15_000);
  assert.equal(ledAtFirstRead, 101);
});

test('P4.3: another elector vouches for a successor that falls silent in the middle of its takeover', async () => {
  const { b, led, vouched, world } = await takeover();
  await world.until('b leads five elections', () => led() === 5, 15_000);
  b.life.process.pause(1_500, true);
  await world.until('c vouches for the rest', () => vouched().length >= 96, 700);
});
