/** The pace of calls that have waited, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@herald/wire/clock';
import { VirtualClock } from '../memory/index.ts';
import { Backlog } from './backlog.ts';

const width = 32;

/** Lets calls enter in one turn, out of order. `answerMs` is how long a call takes, and `lagMs` how late timers are. */
function release(
  count: number,
  answerMs: (call: number, out: number, nowMs: number) => number,
  lagMs = 0,
) {
  const clock = new VirtualClock();
  const lagging: Clock = {
    nowMs: () => clock.nowMs(),
    startTimer: (ms, act) => clock.startTimer(ms + lagMs, act),
  };
  const backlog = new Backlog({ clock: lagging, endOfTurn: () => Promise.resolve(), width });
  const seen = { order: [] as number[], out: 0, outMax: 0, lastSentMs: 0 };
  const places = Array.from({ length: count }, (_, index) => {
    const call = (7 * index) % count;
    const place = backlog.enter(call - count);
    void place.turn.then(() => {
      seen.order.push(call);
      seen.lastSentMs = clock.nowMs();
      seen.outMax = Math.max(seen.outMax, ++seen.out);
      clock.startTimer(answerMs(call, seen.out, clock.nowMs()), () => {
        seen.out--;
        place[Symbol.dispose]();
      });
    });
    return place;
  });
  return { backlog, clock, places, seen };
}

test('P5.15: quick calls leave in the order in which they began, a few at a time', async () => {
  const { clock, seen } = release(500, () => 5);
  await clock.advance(100);
  assert.deepEqual(seen.order, [...Array(500).keys()]);
  assert.deepEqual([seen.outMax, clock.pendingTimers], [width, 0]);
});

test('P5.15: a leader that answers one call after the other gets no more at a time', async () => {
  const { clock, seen } = release(300, (_, out) => 4 * out);
  await clock.advance(2_000);
  assert.deepEqual([seen.order.length, seen.outMax], [300, width]);
});

test('P5.15: a leader whose pool is full gets few calls, although they overtake each other', async () => {
  const freeAtMs = Array<number>(10).fill(0);
  const { clock, seen } = release(1_000, (call, _, nowMs) => {
    freeAtMs.sort((a, b) => b - a);
    const endMs = Math.max(freeAtMs.pop() ?? 0, nowMs) + 5 + ((call * 97) % 31);
    freeAtMs.push(endMs);
    return endMs - nowMs;
  });
  await clock.advance(2_000);
  assert.equal(seen.order.length, 1_000);
  assert.ok(seen.outMax <= 3 * width, String(seen.outMax));
});

test('P5.15: 2,000 calls that take 5 s each are all sent within a second', async () => {
  const { clock, seen } = release(2_000, () => 5_000);
  await clock.advance(1_000);
  assert.equal(seen.order.length, 2_000);
});

test('P5.15: a leader that is silent for 1.5 s has got too few calls to flood its session', async () => {
  const { clock, seen } = release(10_000, () => 5_000);
  await clock.advance(1_500);
  assert.ok(seen.order.length <= 3_000, String(seen.order.length));
});

test('P5.15: streams that never end do not hold back the quick calls behind them', async () => {
  const { clock, seen } = release(400, (call) => (call < width - 1 ? 60_000 : 10));
  await clock.advance(500);
  assert.equal(seen.order.length, 400);
});

test('P5.15: 6,000 calls that take from 5 to 250 ms are all sent within a second', async () => {
  const { clock, seen } = release(6_000, (call) => 5 + ((call * 97) % 246));
  await clock.advance(1_000);
  assert.equal(seen.order.length, 6_000);
});

test('P5.15: quick calls stay few if one in a hundred is slow', async () => {
  const { clock, seen } = release(2_000, (call) => (call % 100 === 0 ? 1_000 : 5 + (call % 10)));
  await clock.advance(1_000);
  assert.equal(seen.order.length, 2_000);
  assert.ok(seen.outMax <= width + 2 * 20, String(seen.outMax));
});

test('P5.15: a busy caller does not take its own delay for slow calls, but still notices them', async () => {
  const quick = release(200, () => 170, 30);
  await quick.clock.advance(1_500);
  assert.deepEqual([quick.seen.order.length, quick.seen.outMax], [200, width]);
  const slow = release(2_000, () => 5_000, 30);
  await slow.clock.advance(2_000);
  assert.equal(slow.seen.order.length, 2_000);
});

for (const [title, answerMs, afterMs, added, expected] of [
  ['new calls enter a backlog that lasts', 10, 400, 0, true],
  ['all new calls overtake a young backlog', 10, 200, 0, false],
  ['all new calls overtake slow calls', 5_000, 400, 0, false],
  ['all new calls overtake a backlog that has grown by half', 10, 400, 8_000, false],
  ['all new calls overtake a backlog that has lasted for 10 s', 10, 11_000, 0, false],
  ['no new call queues once the backlog is empty', 10, 5_000, 0, false],
] as const) {
  test(`P5.15: ${title}`, async () => {
    const { backlog, clock } = release(afterMs > 10_000 ? 40_000 : 6_000, () => answerMs);
    await clock.advance(afterMs - 40);
    for (let count = 0; count < added; count++) backlog.enter(0);
    await clock.advance(40);
    assert.equal(backlog.takesNewCall(5_000), expected);
    assert.equal(backlog.takesNewCall(1_000), false, 'one with little time never does');
  });
}

test('P5.15: once many calls have given up before their turn, new calls go first', async () => {
  for (const count of [5, 50]) {
    const { backlog, clock } = release(6_000, () => 10);
    await clock.advance(400);
    let sent = 0;
    for (let call = 0; call < 50; call++) {
      const place = backlog.enter(clock.nowMs(), true);
      void place.turn.then(() => sent++);
    }
    for (let call = 0; call < count; call++) backlog.enter(clock.nowMs())[Symbol.dispose]();
    assert.equal(backlog.takesNewCall(5_000), count === 5, 'at once, or one would be left behind');
    await clock.advance(40);
    assert.deepEqual([backlog.takesNewCall(5_000), sent], count === 5 ? [true, 32] : [false, 50]);
  }
});

test('P5.15: no new call queues behind a batch', async () => {
  const { backlog, clock } = release(900, () => 15);
  await clock.advance(300);
  assert.equal(backlog.takesNewCall(5_000), false);
});

test('P5.15: new calls overtake while few are out, and a stream counts only briefly', async () => {
  const { backlog, clock } = release(6_000, () => 10);
  const overtake = async (count: number, isAnswered: boolean): Promise<number> => {
    let sent = 0;
    for (let call = 0; call < count; call++) {
      const place = backlog.enter(clock.nowMs(), true);
      void place.turn.then(() => sent++);
      await Promise.resolve();
      if (isAnswered) place[Symbol.dispose]();
    }
    return sent;
  };
  await clock.advance(400);
  assert.equal(await overtake(100, true), 100);
  assert.equal(await overtake(100, false), 32);
  await clock.advance(300);
  assert.equal(await overtake(100, false), 32);
});

test('P5.15: a successor gets few calls, although a silent leader has got many', async () => {
  let isSilent = true;
  const { backlog, clock, seen } = release(1_000, () => (isSilent ? 60_000 : 5));
  await clock.advance(90);
  const atSilent = seen.out;
  isSilent = false;
  backlog.restart();
  await clock.advance(300);
  assert.equal(seen.order.length, 1_000);
  assert.ok(atSilent > 4 * width && seen.outMax <= atSilent + 1.5 * width, String(seen.outMax));
});
