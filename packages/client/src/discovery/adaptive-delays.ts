/**
 * Adapts a client's timeouts and delays to how fast members answer. All of its elections share them.
 *
 * Rule P13.3: If a member answers slowly, the client uses the answer and gives later requests more time, because waiting
 * is cheaper than another connection. A stall of the client's own process does not count against a node. Delays that
 * the user has set are never adapted.
 */
import { Backoff, TokenBucket, type Random, type AllowUndefined } from '@herald/core';
import type { Attempt, AttemptLog } from '../base/attempts.ts';
import { delayTuning as tuning, type Delays } from '../base/tuning.ts';

/** The inputs that decide when a search asks one more member. */
interface Hedge {
  /** The usual round trip to the member that was asked last; `undefined` if it needs a new connection. */
  readonly roundTripMs: number | undefined;
  /** How long the client has waited without an answer from any member. */
  readonly waitedMs: number;
  /** The shortest time limit among the pending calls. */
  readonly timeoutMs: number;
}

export class AdaptiveDelays {
  readonly #delays: Delays;
  readonly #isHedgeFixed: boolean;
  readonly #isTimeoutFixed: boolean;
  readonly #backoff: Backoff;
  #slackMs = 0;
  #slackUntilMs = -Infinity;
  /**
   * The log of the last search that reached no member. It is cleared when a member answers again.
   */
  failedSearch: AttemptLog | undefined;
  /** The last failure of each endpoint since a member last answered. A single search may ask only some of them. */
  failures: readonly Attempt[] = [];
  /** Searches of all elections are paused until this time. */
  pausedUntilMs = 0;
  /** P13.2: rate-limits the new connections that redirects open. */
  readonly redirectDials: TokenBucket;

  /** @param given The user's options, before defaults were applied. */
  constructor(
    delays: Delays,
    given: AllowUndefined<Partial<Delays>>,
    random: Random,
    nowMs: number,
  ) {
    this.redirectDials = new TokenBucket(tuning.redirectDials, nowMs);
    this.#delays = delays;
    this.#isHedgeFixed = typeof given.hedgeDelayMs === 'number';
    this.#isTimeoutFixed = typeof given.attemptTimeoutMs === 'number';
    const { backoffBaseMs: baseMs, backoffCapMs: capMs } = delays;
    this.#backoff = new Backoff({ baseMs, capMs, random });
  }

  /**
   * P13.3: the time limit of a request that can stay open while other members are asked. The limit
   * is long, so a slow answer is still used.
   */
  get openTimeoutMs(): number {
    return this.#isTimeoutFixed ? this.#delays.attemptTimeoutMs : tuning.requestMaxMs;
  }

  /**
   * The time limit of a request that must end before the next member is asked. The limit doubles
   * with each time-out in the given log.
   */
  attemptTimeoutMs({ attempts }: AttemptLog): number {
    const timeouts = attempts.filter(({ outcome }) => outcome === 'timeout').length;
    return Math.min(this.openTimeoutMs, this.#delays.attemptTimeoutMs * 2 ** timeouts);
  }

  hedgeDelayMs({ roundTripMs, timeoutMs, waitedMs }: Hedge, nowMs: number): number {
    const { hedgeDelayMs } = this.#delays;
    if (this.#isHedgeFixed) return hedgeDelayMs;
    const usualRoundTripMs = roundTripMs === undefined ? tuning.connectMs : 2 * roundTripMs;
    const expectedMs = Math.min(usualRoundTripMs + this.slackMs(nowMs), timeoutMs / 4);
    return Math.min(tuning.requestMaxMs, Math.max(hedgeDelayMs, expectedMs) + waitedMs / 2);
  }

  /** The time that is currently added to timeouts because a member was slow recently. */
  slackMs(nowMs: number): number {
    return nowMs < this.#slackUntilMs ? this.#slackMs : 0;
  }

  /**
   * Records that a node answered after it was marked as silent. `lateMs` is how far the silence
   * exceeded the usual limit.
   */
  recordLateAnswer(lateMs: number, nowMs: number): void {
    this.#slackMs = Math.min(tuning.slackMaxMs, Math.max(this.slackMs(nowMs), 2 * lateMs));
    this.#slackUntilMs = nowMs + tuning.slackLastsMs;
  }

  /** P13.2: while no member can be reached, only one election searches at a time. */
  recordSearchStart(nowMs: number): void {
    if (this.failedSearch !== undefined) this.pausedUntilMs = nowMs + this.#delays.backoffCapMs;
  }

  /** @param minPauseMs The minimum retry delay that overloaded members have requested. */
  recordUnreachable(log: AttemptLog, minPauseMs: number, nowMs: number): void {
    this.failedSearch = log;
    this.pausedUntilMs = nowMs + Math.max(this.#backoff.nextMs(), minPauseMs);
  }

  recordReachable(): void {
    this.failedSearch = undefined;
    this.failures = [];
    this.pausedUntilMs = 0;
    this.#backoff.reset();
  }
}
