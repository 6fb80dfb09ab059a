/**
 * The clock for ages and leases. It is based on CLOCK_MONOTONIC, which cannot be set.
 * CLOCK_MONOTONIC stops while the machine is suspended, but a lease in etcd keeps running out, so
 * the clock in this file adds the suspended time.
 *
 * The boot clock counts suspensions, but to read it for each frame or `isLeader()` would cost a
 * file read. The wall clock is cheap, and is used as a *hint* only: the boot clock is read when the
 * wall clock has moved differently from the monotonic one. So an operator who sets the wall clock
 * causes one read of the boot clock, and no change to this clock.
 */
import { existsSync } from 'node:fs';
import { uptime } from 'node:os';

/** The three clocks of a machine, in milliseconds from any origin. */
export interface ClockSources {
  /** CLOCK_MONOTONIC. */
  readonly monotonicMs: () => number;
  /** The time of day. Only the differences between its readings are used. */
  readonly wallMs: () => number;
  /** Time since boot, suspension included. */
  readonly bootMs: () => number;
  /** Resolution of the boot clock. Default: 10 ms. */
  readonly bootStepMs?: number;
}

/**
 * How far the wall clock and the boot clock are ahead of CLOCK_MONOTONIC, in milliseconds. All
 * processes of a machine see the same values, so one process can pass them to another as the
 * starting point for counting suspensions.
 */
export interface SuspendedTime {
  readonly wallMs: number;
  readonly bootMs: number;
}

/**
 * How far wall and monotonic clock may drift apart between two readings before the boot clock is read. NTP
 * slews by at most 0.05 %, so readings a minute apart differ by 30 ms. A suspension that matters to a lease of
 * seconds is longer than 100 ms.
 */
const wallDriftToleranceMs = 100;
/** If the boot clock gains less than this on the monotonic clock, the cause is rounding, not a suspension. */
const bootToleranceMs = 50;
const procUptimeResolutionMs = 10;
/**
 * Without `/proc/uptime` (under systemd's `ProcSubset=pid`, or outside Linux), libuv's `uv_uptime`
 * returns whole seconds.
 */
const fallbackUptimeResolutionMs = 1_000;

/**
 * Adding this offset to `performance.now()` gives CLOCK_MONOTONIC without creating a BigInt for
 * each reading. The offset comes out too small if the process is paused between reading the two
 * clocks, so the largest of several measurements is the most exact.
 */
const monotonicOriginMs = Math.max(
  ...Array.from({ length: 5 }, () => Number(process.hrtime.bigint()) / 1e6 - performance.now()),
);

const systemClockSources: ClockSources = {
  monotonicMs: () => performance.now() + monotonicOriginMs,
  // eslint-disable-next-line no-restricted-properties -- a hint, never compared with another machine's
  wallMs: () => Date.now(),
  bootMs: () => uptime() * 1_000,
  bootStepMs: hasProcUptime() ? procUptimeResolutionMs : fallbackUptimeResolutionMs,
};

function hasProcUptime(): boolean {
  try {
    return existsSync('/proc/uptime');
  } catch {
    // Node's permission model blocks `existsSync`, but libuv can still read /proc/uptime. If `uptime()` has a
    // fractional part, it came from that file.
    return !Number.isInteger(uptime());
  }
}

/** A monotonic clock that does not stop while the machine is suspended. */
export class SuspendAwareClock {
  readonly #sources: ClockSources;
  readonly #bootAheadAtStartMs: number;
  /** How far the wall clock was ahead of the monotonic clock at the last check for a suspension. */
  #wallAheadMs: number;
  #suspendedMs = 0;

  /**
   * @param since The clock offsets at the moment from which suspended time is counted. Default: the
   *   current offsets.
   */
  constructor(sources: ClockSources = systemClockSources, since = clockOffsetsOf(sources)) {
    this.#sources = sources;
    this.#bootAheadAtStartMs = since.bootMs;
    this.#wallAheadMs = since.wallMs;
  }

  nowMs(): number {
    const monotonicMs = this.#sources.monotonicMs();
    const wallAheadMs = this.#sources.wallMs() - monotonicMs;
    if (Math.abs(wallAheadMs - this.#wallAheadMs) > wallDriftToleranceMs) {
      const wallJumpMs = wallAheadMs - this.#wallAheadMs;
      this.#wallAheadMs = wallAheadMs;
      this.#measureSuspension(monotonicMs, wallJumpMs);
    }
    return monotonicMs + this.#suspendedMs;
  }

  /** How long the machine has been suspended since this clock was created, as of the last `nowMs()` call. */
  get suspendedMs(): number {
    return this.#suspendedMs;
  }

  /**
   * The offsets that a clock in another process needs to count suspended time from now on. This getter is cheap,
   * because it reads the boot clock only after the wall clock has jumped.
   */
  get leads(): SuspendedTime {
    this.nowMs();
    return { wallMs: this.#wallAheadMs, bootMs: this.#bootAheadAtStartMs + this.#suspendedMs };
  }

  /**
   * @param wallJumpMs How far the wall clock has jumped, because of a suspension or because an
   * operator set it.
   */
  #measureSuspension(monotonicMs: number, wallJumpMs: number): void {
    const { bootMs, bootStepMs = procUptimeResolutionMs } = this.#sources;
    const bootClockGapMs = bootMs() - monotonicMs - this.#bootAheadAtStartMs - this.#suspendedMs;
    // Prefer the size of the wall clock's jump if the boot clock confirms it. The boot clock may count only whole
    // seconds, which is too coarse for a lease.
    const isJumpConfirmed = Math.abs(bootClockGapMs - wallJumpMs) <= bootStepMs;
    const suspendedMs = isJumpConfirmed ? wallJumpMs : bootClockGapMs;
    const thresholdMs = isJumpConfirmed ? bootToleranceMs : Math.max(bootToleranceMs, bootStepMs);
    // This clock never goes back.
    if (suspendedMs > thresholdMs) this.#suspendedMs += suspendedMs;
  }
}

function clockOffsetsOf(sources: ClockSources): SuspendedTime {
  const monotonicMs = sources.monotonicMs();
  return { wallMs: sources.wallMs() - monotonicMs, bootMs: sources.bootMs() - monotonicMs };
}

/**
 * The clock of this process. All processes of a machine read the same time from it, until the
 * machine is first suspended.
 */
export const leaseClock = new SuspendAwareClock();

/** Reads `leaseClock`. */
export const nowMs = (): number => leaseClock.nowMs();
