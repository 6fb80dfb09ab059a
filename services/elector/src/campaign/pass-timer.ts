/** When the control loop begins its next pass: after an event, after a failure, or when a leader has fallen silent. */
import { Backoff } from '@herald/core';
import { pace } from '../config.ts';
import type { Lease } from '../term/lease.ts';
import { Changes } from '../time/wait.ts';
import type { LoopContext } from './context.ts';

type TimerContext = Pick<LoopContext, 'clock' | 'random' | 'ttlSeconds'>;

export class PassTimer {
  readonly #context: TimerContext;
  readonly #vouchAtMs: () => number;
  readonly #backoff: Backoff;
  /** When the next pass begins, at the latest. */
  #atMs = 0;
  readonly #changes = new Changes();
  #hasFailed = false;

  /** @param vouchAtMs When the first leader counts as silent. Each record can move that time. */
  constructor(context: TimerContext, vouchAtMs: () => number) {
    this.#context = context;
    this.#vouchAtMs = vouchAtMs;
    this.#backoff = new Backoff({ ...pace.retryBackoff, random: context.random });
  }

  /** Asks for a pass within this time. During a pass, it asks for another one. */
  request(delayMs = 0): void {
    this.#bringForward(this.#context.clock.nowMs() + delayMs);
  }

  /** Forgets all requests so far, because the current pass covers them. */
  clear(): void {
    this.#atMs = Infinity;
  }

  /** @param workAtMs When there is work that no event will announce. */
  afterSuccess(lease: Lease | undefined, workAtMs: number): void {
    this.#hasFailed = false;
    this.#backoff.reset();
    this.#bringForward(workAtMs);
    // While a lease is held, its renewals read etcd.
    if (lease?.isHeld() !== true)
      this.request(pace.rereadIntervalMs(this.#context.ttlSeconds * 1_000));
  }

  afterFailure(lease: Lease | undefined): void {
    this.#hasFailed = true;
    // Retry sooner while a lease is held, because this elector may be the next to lead.
    const delayMsMax = lease?.isHeld() === true ? pace.retryMsMax(lease.ttlMs) : Infinity;
    this.request(Math.min(this.#backoff.nextMs(), delayMsMax));
  }

  async untilDue(closing: AbortSignal): Promise<void> {
    const { clock, ttlSeconds } = this.#context;
    while (!closing.aborted) {
      // A leader counts as silent until a read succeeds. After a failure, it would trigger pass
      // after pass and defeat the back-off.
      const vouchAtMs = this.#hasFailed ? Infinity : this.#vouchAtMs();
      const waitMs = Math.min(this.#atMs, vouchAtMs) - clock.nowMs();
      if (waitMs <= 0) return;
      // A record can bring the time forward, so no sleep outlasts the interval between records.
      const stepMs = Math.min(waitMs, pace.publishIntervalMs(ttlSeconds * 1_000));
      await clock.sleep(stepMs, undefined, this.#changes);
    }
  }

  #bringForward(atMs: number): void {
    if (atMs >= this.#atMs) return;
    this.#atMs = atMs;
    this.#changes.notify();
  }
}

/** Infinity if there are no items. */
export function earliest<T>(items: Iterable<T>, timeOf: (item: T) => number): number {
  let earliestMs = Infinity;
  for (const item of items) earliestMs = Math.min(earliestMs, timeOf(item));
  return earliestMs;
}
