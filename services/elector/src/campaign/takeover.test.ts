/** Takeovers on the real event loop. */
import assert from 'node:assert/strict';
import { stat } from 'node:fs/promises';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { eventually, patienceMs, startEtcd } from '@herald/testbed';
import { Batches } from '@herald/wire';
import { createElector } from '../create-elector.ts';
import { processClock } from '../time/clock.ts';
import { takeOver } from './takeover.ts';

for (const [workMs, count] of [
  [1, 16],
  [10, 5],
  [100, 1],
] as const) {
  test(`P15: if each new leadership blocks for ${workMs} ms, takeOver() starts at most ${count} per event loop iteration`, async (t) => {
    const clock = Object.create(processClock) as typeof processClock;
    let nowMs = 0;
    t.mock.method(clock, 'nowMs', () => nowMs);
    const workOfTurns = [0];
    const program = async (): Promise<void> => {
      // Wait for more microtasks than it takes a new leadership to reach the body of a `for await` loop.
      for (let step = 0; step < 50; step++) await Promise.resolve();
      nowMs += workMs;
      workOfTurns.push(workOfTurns.pop()! + workMs);
      setImmediate(() => workOfTurns.push(0));
    };
    let announced = 0;
    const each = {
      mayLead: true,
      lead: () => void program(),
      announce: () => (announced += 1),
    };
    for (const won of [60, 200]) {
      [nowMs, announced] = [0, 0];
      await takeOver(Array<typeof each>(won).fill(each), clock);
      await nextTurn();
      assert.equal(Math.max(...workOfTurns.splice(0, Infinity, 0)), count * workMs);
      assert.deepEqual([nowMs, announced], [won * workMs, won]);
    }
  });
}

for (const [party, ownMs, programMs, isHeldToTheEnd] of [
  ['a throttled machine', 1, 4, true],
  ['a program that works at each leadership', 0.05, 4.95, false],
] as const) {
  test(`P13.9: with ${party}, records ${isHeldToTheEnd ? 'wait' : 'do not wait'} until all leaderships have started`, async (t) => {
    const clock = Object.create(processClock) as typeof processClock;
    let [nowMs, announced, announcedAtLast] = [0, 0, 0];
    t.mock.method(clock, 'nowMs', () => nowMs);
    const begin = (): void => {
      nowMs += ownMs;
      announcedAtLast = announced;
      queueMicrotask(() => (nowMs += programMs));
    };
    const each = { mayLead: true, lead: begin, announce: () => (announced += 1) };
    await takeOver(Array<typeof each>(1_000).fill(each), clock);
    assert.ok(isHeldToTheEnd ? announcedAtLast < 40 : announcedAtLast > 950, `${announcedAtLast}`);
  });
}

test('P15: work that the application defers with setTimeout does not pile up during a takeover', async () => {
  // Continue from an I/O callback, as after an etcd response, so that `setImmediate` fires before any timer.
  await stat('.');
  let [open, openMax] = [0, 0];
  const begin = (): void => {
    openMax = Math.max(openMax, ++open);
    setTimeout(() => open--, 0);
    const untilMs = performance.now() + 0.25;
    while (performance.now() < untilMs);
  };
  const each = { mayLead: true, lead: begin, announce: () => undefined };
  await takeOver(Array<typeof each>(200).fill(each), processClock);
  // 16 leaderships from one event loop iteration, plus 8 from the 2 ms before, whose timers may not have been due.
  assert.ok(openMax <= 16 + 8, `${openMax} at once`);
});

test('P13.9: a takeover completes while setTimeout is mocked', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let announced = 0;
  const each = { mayLead: true, lead: () => undefined, announce: () => (announced += 1) };
  await takeOver(Array<typeof each>(200).fill(each), processClock);
  assert.equal(announced, 200);
});

const electorIn = (count: number, etcd: string) =>
  createElector({
    etcd: { endpoints: etcd, waitMs: patienceMs },
    elections: Array.from({ length: count }, (_, n) => `shard-${n}`),
    insecure: true,
    handleSignals: false,
    listen: '127.0.0.1:0',
    ttlSeconds: 60,
  });

test("P13.9: in a takeover of many elections, the new leader's gossip member reports each leadership as soon as it starts", async () => {
  await using etcd = await startEtcd();
  await using former = await electorIn(110, etcd.endpoint);
  await eventually('all leaderships', () => former.elections.every((each) => each.isLeader()));
  await using elector = await electorIn(110, etcd.endpoint);
  const { elections, member } = elector;
  await eventually('the standby', () => elections.every(({ state }) => state === 'waiting'));
  const namesItself = elections.map(async (candidacy, n) => {
    const { election } = candidacy;
    const { epoch } = (await candidacy.leadership().next()).value!;
    const known = n % 2 === 0 ? member.leader(election) : member.answer(election).carried;
    return known?.sealed.record.version.epoch === epoch;
  });
  await former.close();
  assert.deepEqual(new Set(await Promise.all(namesItself)), new Set([true]));
});

test('P13.9: the leader records of 100 elections are published in batches', async (t) => {
  await using etcd = await startEtcd();
  const close = t.mock.method(Batches.prototype, 'close');
  await using elector = await electorIn(100, etcd.endpoint);
  await eventually('all leaderships', () => elector.elections.every((each) => each.isLeader()));
  assert.ok(close.mock.callCount() < 50, `${close.mock.callCount()} batches`);
});
