/**
 * How long a client waits for members, for all of its elections. A delay that the program has set holds exactly. The
 * defaults grow with the lateness that the client has seen, because a late answer is cheaper than another connection.
 */
import { Backoff } from '@herald/core';
import type { Random } from '@herald/core';
import type { AttemptLog } from './attempts.ts';
import { paceTuning as tuning } from './tuning.ts';
import type { Delays } from './tuning.ts';

/** What decides when a search asks one more member. */
export interface Hedge {
  /** The usual round trip to the member that was asked last; `undefined` if it needs a new connection. */
  readonly roundTripMs: number | undefined;
  /** For how long nobody has answered. */
  readonly waitedMs: number;
  /** The time limit of the most hurried call that waits. */
  readonly timeoutMs: number;
}

export class Pace {
  readonly #delays: Delays;
  readonly #isHedgeFixed: boolean;
  readonly #isTimeoutFixed: boolean;
  readonly #backoff: Backoff;
  #slackMs = 0;
  #slackUntilMs = -Infinity;
  /** The last search that reached nobody, until a member answers again. */
  failedSearch: AttemptLog | undefined;
  /** No election searches before this. */
  pausedUntilMs = 0;

  /** @param given The options as the program wrote them. */
  constructor(delays: Delays, given: Partial<Delays>, random: Random) {
    this.#delays = delays;
    this.#isHedgeFixed = typeof given.hedgeDelayMs === 'number';
    this.#isTimeoutFixed = typeof given.attemptTimeoutMs === 'number';
    const { backoffBaseMs: baseMs, backoffCapMs: capMs } = delays;
    this.#backoff = new Backoff({ baseMs, capMs, random });
  }

  /** P13.3: the time limit of a question that does not hold up the next one, so that a slow answer is still used. */
  get openTimeoutMs(): number {
    return this.#isTimeoutFixed ? this.#delays.attemptTimeoutMs : tuning.questionMaxMs;
  }

  /** The time limit of a question that the next one has to wait for. It doubles with each time-out in `log`. */
  attemptTimeoutMs({ attempts }: AttemptLog): number {
    const timeouts = attempts.filter(({ outcome }) => outcome === 'timeout').length;
    return Math.min(this.openTimeoutMs, this.#delays.attemptTimeoutMs * 2 ** timeouts);
  }

  hedgeDelayMs({ roundTripMs, timeoutMs, waitedMs }: Hedge, nowMs: number): number {
    const { hedgeDelayMs } = this.#delays;
    if (this.#isHedgeFixed) return hedgeDelayMs;
    const usualMs = roundTripMs === undefined ? tuning.connectMs : 2 * roundTripMs;
    const expectedMs = Math.min(usualMs + this.slackMs(nowMs), timeoutMs / 4);
    return Math.min(tuning.questionMaxMs, Math.max(hedgeDelayMs, expectedMs) + waitedMs / 2);
  }

  /** The time that members get in addition, because they were slow lately. */
  slackMs(nowMs: number): number {
    return nowMs < this.#slackUntilMs ? this.#slackMs : 0;
  }

  /** A watched node was given up as silent, and then spoke again, `lateMs` after the usual limit. */
  falseAlarm(lateMs: number, nowMs: number): void {
    this.#slackMs = Math.min(tuning.slackMaxMs, Math.max(this.slackMs(nowMs), 2 * lateMs));
    this.#slackUntilMs = nowMs + tuning.slackLastsMs;
  }

  /** P13.2: while nobody can be reached, one election tries for all. */
  searchBegins(nowMs: number): void {
    if (this.failedSearch !== undefined) this.pausedUntilMs = nowMs + this.#delays.backoffCapMs;
  }

  /** @param leastMs For how long members have asked to be left alone. */
  reachedNobody(log: AttemptLog, leastMs: number, nowMs: number): void {
    this.failedSearch = log;
    this.pausedUntilMs = nowMs + Math.max(this.#backoff.nextMs(), leastMs);
  }

  reachedSomebody(): void {
    this.failedSearch = undefined;
    this.pausedUntilMs = 0;
    this.#backoff.reset();
  }
}
