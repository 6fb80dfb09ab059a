/**
 * P15.4: tells the operator why a lease was lost, or nearly lost, and which lease would be safe.
 *
 * Rule P15.4: If a lease is lost, or renewed after more than 60 % of it has passed, a warning names the cause: the
 * process was blocked, or etcd was slow or unreachable.
 */
import { LogThrottle } from '@herald/member';
import type { Logger } from '@herald/program/log';
import { describeTrouble, isElectorError } from '../errors.ts';
import type { Meter } from '../report/meter.ts';
import type { Cause } from '../term/cause.ts';
import type { Lease } from '../term/lease.ts';

export interface ReportOptions {
  readonly logger: Logger;
  readonly meter: Meter;
}

/** All of these are shares of the lease. */
const shares = {
  /** A renewal is late from this age of the last one. `herald run` stops its command at 0.7. */
  late: 0.6,
  /** A lease is safe if the age that was seen is no more than this. */
  safe: 0.4,
  /** A pause of this process, or an answer, that takes this long is named as the cause. */
  notable: 0.1,
  /** Pauses are the main cause if they add up to this. Shorter ones alone lose no lease (P15). */
  blocked: 0.4,
};

export class RenewalReport {
  readonly #lease: Lease;
  readonly #options: ReportOptions;
  readonly #throttle: LogThrottle;
  /** When the renewer's timer should fire. */
  #wakeAtMs = Infinity;
  /** The times at which that timer fired late, since the last successful renewal was sent. */
  #pauses: { readonly atMs: number; readonly lateMs: number }[] = [];
  #error: unknown;
  /** How long the last successful renewal took. */
  #durationMs = 0;

  constructor(lease: Lease, options: ReportOptions) {
    this.#lease = lease;
    this.#options = options;
    this.#throttle = new LogThrottle(() => lease.clock.nowMs());
  }

  get isLate(): boolean {
    return this.#ageMs > shares.late * this.#lease.ttlMs;
  }

  /** The code names the main cause, and the detail all of them. */
  get cause(): Cause & { readonly detail: string } {
    const { ttlMs } = this.#lease;
    const notableMs = shares.notable * ttlMs;
    const blockedMs = this.#pauses.reduce((sum, { lateMs }) => sum + lateMs, this.#overdueMs);
    const hasFailed = this.#error !== undefined && !isElectorError(this.#error, 'ETCD_TIMEOUT');
    const isRefused = hasFailed && !isElectorError(this.#error, 'ETCD_UNREACHABLE');
    const causes: string[] = [];
    if (blockedMs >= notableMs) {
      causes.push(`this process was blocked for ${Math.round(blockedMs)} ms or more`);
    }
    if (hasFailed) {
      const what = isRefused ? 'refused' : 'was unreachable';
      causes.push(`etcd ${what} (${describeTrouble(this.#error)})`);
    }
    const slowness =
      this.#durationMs >= notableMs
        ? `etcd was slow: its last answer took ${Math.round(this.#durationMs)} ms`
        : `etcd was slow or unreachable: no answer for ${Math.round(this.#ageMs)} ms`;
    const ofEtcd = isRefused ? 'etcd-refused' : 'etcd-unreachable';
    return {
      code: blockedMs >= shares.blocked * ttlMs ? 'blocked' : ofEtcd,
      detail: causes.length > 0 ? causes.join(', and ') : slowness,
    };
  }

  /** A sleep that takes longer than it should shows that the event loop was blocked. */
  async whileSleeping(delayMs: number, sleep: Promise<void>): Promise<void> {
    const { clock } = this.#lease;
    this.#wakeAtMs = clock.nowMs() + delayMs;
    await sleep;
    this.#pauses.push({ atMs: clock.nowMs(), lateMs: this.#overdueMs });
    this.#wakeAtMs = Infinity;
  }

  failed(error: unknown): void {
    this.#error = error;
  }

  /** To be called before the lease is extended. */
  succeeded(sentAtMs: number): void {
    this.#durationMs = this.#lease.clock.nowMs() - sentAtMs;
    if (this.isLate) this.#warnOfCloseCall();
    this.#pauses = this.#pauses.filter(({ atMs }) => atMs > sentAtMs);
    this.#error = undefined;
  }

  lost(): void {
    const fields = { cause: this.cause.detail, ttlSeconds: this.#lease.ttlMs / 1_000 };
    this.#options.logger.warn(fields, `lease lost, because ${fields.cause}`);
  }

  #warnOfCloseCall(): void {
    const { logger, meter } = this.#options;
    meter.renewedLate();
    if (this.#throttle.admit('late') === undefined) return;
    const cause = this.cause.detail;
    const leftMs = Math.round(this.#lease.remainingMs());
    const safeTtlSeconds = Math.ceil(this.#ageMs / shares.safe / 1_000);
    const remedy = `a lease of ${safeTtlSeconds} s would be safe (--ttl, ttlSeconds)`;
    logger.warn({ cause, leftMs, safeTtlSeconds, remedy }, 'lease renewed only just in time');
  }

  get #ageMs(): number {
    return this.#lease.clock.nowMs() - this.#lease.renewedAtMs;
  }

  get #overdueMs(): number {
    return Math.max(0, this.#lease.clock.nowMs() - this.#wakeAtMs);
  }
}
