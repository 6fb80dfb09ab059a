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
  test(`P15: a program that works for ${workMs} ms at each new leadership gets ${count} of them in a turn`, async (t) => {
    const clock = Object.create(processClock) as typeof processClock;
    let nowMs = 0;
    t.mock.method(clock, 'nowMs', () => nowMs);
    const workOfTurns = [0];
    const program = async (): Promise<void> => {
      // As many steps as lie between a campaign and the body of a `for await` loop, and more.
      for (let step = 0; step < 50; step++) await Promise.resolve();
      nowMs += workMs;
      workOfTurns.push(workOfTurns.pop()! + workMs);
      setImmediate(() => workOfTurns.push(0));
    };
    let announced = 0;
    const each = {
      isAboutToLead: true,
      begin: () => void program(),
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
  test(`P13.9: with ${party}, records ${isHeldToTheEnd ? 'wait' : 'do not wait'} for the last beginning`, async (t) => {
    const clock = Object.create(processClock) as typeof processClock;
    let [nowMs, announced, announcedAtLast] = [0, 0, 0];
    t.mock.method(clock, 'nowMs', () => nowMs);
    const begin = (): void => {
      nowMs += ownMs;
      announcedAtLast = announced;
      queueMicrotask(() => (nowMs += programMs));
    };
    const each = { isAboutToLead: true, begin, announce: () => (announced += 1) };
    await takeOver(Array<typeof each>(1_000).fill(each), clock);
    assert.ok(isHeldToTheEnd ? announcedAtLast < 40 : announcedAtLast > 950, `${announcedAtLast}`);
  });
}

test('P15: work that a program puts off with a timer does not pile up over turns', async () => {
  // As after an answer of etcd: an immediate that is set now comes before any timer.
  await stat('.');
  let [open, openMax] = [0, 0];
  const begin = (): void => {
    openMax = Math.max(openMax, ++open);
    setTimeout(() => open--, 0);
    const untilMs = performance.now() + 0.25;
    while (performance.now() < untilMs);
  };
  const each = { isAboutToLead: true, begin, announce: () => undefined };
  await takeOver(Array<typeof each>(200).fill(each), processClock);
  // Those of one turn, and those of the last 2 ms before it, whose timers may not have been due.
  assert.ok(openMax <= 16 + 8, `${openMax} at once`);
});

test("P13.9: a takeover goes on although the program's test has faked the timers", async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let announced = 0;
  const each = { isAboutToLead: true, begin: () => undefined, announce: () => (announced += 1) };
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

test("P13.9: in a large takeover, the elector's member names it as soon as it leads", async () => {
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

test('P13.9: the records of a hundred leaderships share their batches', async (t) => {
  await using etcd = await startEtcd();
  const close = t.mock.method(Batches.prototype, 'close');
  await using elector = await electorIn(100, etcd.endpoint);
  await eventually('all leaderships', () => elector.elections.every((each) => each.isLeader()));
  assert.ok(close.mock.callCount() < 50, `${close.mock.callCount()} batches`);
});
