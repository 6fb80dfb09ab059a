import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { SuspendAwareClock } from './lease-clock.ts';

/** @param bootStepMs The resolution of the boot clock. That of `/proc/uptime` is 10 ms. */
function newMachine(bootStepMs = 10) {
  const machine = { monotonic: 5_000, wall: 1_700_000_000_000, boot: 90_000, bootReads: 0 };
  const sources = {
    monotonicMs: () => machine.monotonic,
    wallMs: () => machine.wall,
    bootMs: () => {
      machine.bootReads++;
      return Math.floor(machine.boot / bootStepMs) * bootStepMs;
    },
    bootStepMs,
  };
  const clock = new SuspendAwareClock(sources);
  const run = (ms: number): void => {
    machine.monotonic += ms;
    machine.wall += ms;
    machine.boot += ms;
  };
  const suspend = (ms: number): void => {
    machine.wall += ms;
    machine.boot += ms;
  };
  const setWallClock = (byMs: number): void => {
    machine.wall += byMs;
  };
  return { machine, sources, clock, run, suspend, setWallClock };
}

test('the first reading after a suspension includes the suspended time', () => {
  const { clock, run, suspend } = newMachine();
  const startMs = clock.nowMs();
  run(1_000);
  suspend(60_000);
  assert.ok(Math.abs(clock.nowMs() - startMs - 61_000) <= 10);
  run(1_000);
  assert.ok(Math.abs(clock.nowMs() - startMs - 62_000) <= 10);
});

test('the clock stays accurate when the boot clock has a resolution of one second', () => {
  const { clock, run, setWallClock, suspend } = newMachine(1_000);
  let expectedMs = clock.nowMs();
  for (const ms of [700, 60_400, 300, 1_500, 150]) {
    run(1_230);
    suspend(ms);
    expectedMs += 1_230 + ms;
    assert.ok(Math.abs(clock.nowMs() - expectedMs) < 1, `${ms} ms of suspension`);
    run(450);
    setWallClock(3_600_000);
    expectedMs += 450;
    assert.ok(Math.abs(clock.nowMs() - expectedMs) < 1, 'set by an hour');
  }
});

test('a clock created from a snapshot of clock offsets counts all suspended time since the snapshot', () => {
  const { clock, run, sources, suspend } = newMachine();
  suspend(30_000);
  const { leads } = clock;
  const startMs = sources.monotonicMs();
  run(500);
  suspend(60_000);
  run(500);
  const other = new SuspendAwareClock(sources, leads);
  assert.ok(Math.abs(other.nowMs() - startMs - 61_000) <= 20);
  assert.ok(Math.abs(clock.nowMs() - startMs - 91_000) <= 20);
});

test('setting the wall clock does not affect the lease clock', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: -1e10, max: 1e10 })), (steps) => {
      const { clock, run, setWallClock } = newMachine();
      let lastMs = clock.nowMs();
      for (const byMs of steps) {
        setWallClock(byMs);
        run(7);
        const nowMs = clock.nowMs();
        assert.ok(Math.abs(nowMs - lastMs - 7) < 1e-6);
        lastMs = nowMs;
      }
    }),
  );
});

test('the clock is monotonic and counts every suspension longer than 300 ms', async () => {
  const event = fc.oneof(
    fc.record({ kind: fc.constant('run' as const), ms: fc.nat(10_000) }),
    fc.record({ kind: fc.constant('suspend' as const), ms: fc.nat(100_000) }),
    fc.record({ kind: fc.constant('set' as const), ms: fc.integer({ min: -1e7, max: 1e7 }) }),
  );
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 30 }), (events) => {
      const { clock, run, suspend, setWallClock } = newMachine();
      let lastMs = clock.nowMs();
      for (const { kind, ms } of events) {
        if (kind === 'run') run(ms);
        else if (kind === 'suspend') suspend(ms);
        else setWallClock(ms);
        const nowMs = clock.nowMs();
        assert.ok(nowMs >= lastMs);
        // Very short suspensions go undetected, so allow for the clock's tolerances and the boot clock's resolution.
        if (kind === 'suspend' && ms > 300) assert.ok(nowMs - lastMs >= ms - 170);
        lastMs = nowMs;
      }
    }),
  );
});

test('the boot clock is not read while the wall clock and the monotonic clock advance equally', () => {
  const { clock, run, machine } = newMachine();
  const before = machine.bootReads;
  for (let count = 0; count < 1_000; count++) {
    run(13);
    clock.nowMs();
  }
  assert.equal(machine.bootReads, before);
});

test('the default clock matches process.hrtime', () => {
  const clock = new SuspendAwareClock();
  const monotonicMs = (): number => Number(process.hrtime.bigint()) / 1e6;
  // Allow 1 ms on each side, because the clocks are read at different moments and rounded differently.
  const [beforeMs, nowMs, afterMs] = [monotonicMs() - 1, clock.nowMs(), monotonicMs() + 1];
  assert.ok(beforeMs <= nowMs && nowMs <= afterMs, `${beforeMs} <= ${nowMs} <= ${afterMs}`);
  assert.equal(clock.suspendedMs, 0);
});
