/**
 * The time limit of a call. The default limit can grow, because a leader that hands over may wait for its work for
 * longer than a call normally waits.
 *
 * Rule P5.7: A `timeoutMs` of the call or its client is exact. Without one, a call has 5 s, which restart whenever the
 * leader announces a hand-over, up to 15 s in total. An operator's order has no such maximum. A stub's call without a
 * deadline has the default limit too, or a fixed 5 s if its client sets `timeoutMs`.
 */
import { defaults, handOverTuning } from '../base/tuning.ts';

/** What a server that does not lead has answered. */
interface NotLeaderAnswer {
  /** The epoch of the newest leader that it knows. */
  readonly epoch: bigint | undefined;
  readonly retryAfterMs: number;
}

/**
 * Whether this refusal announces a hand-over by the leader of `epoch`: it still names itself as the leader, and asks
 * the caller to retry. Electors of every release answer this way (`retry-after.ts`).
 */
export function announcesHandOver(refusal: NotLeaderAnswer, epoch: bigint): boolean {
  return refusal.epoch === epoch && refusal.retryAfterMs > 0;
}

export class TimeLimit {
  #startedAtMs: number;
  readonly #firstMs: number;
  readonly #maxMs: number;
  #ms: number;

  /** @param givenMs The `timeoutMs` of the call or of its client, if one is set. */
  constructor(startedAtMs: number, givenMs: number | undefined) {
    this.#startedAtMs = startedAtMs;
    this.#firstMs = givenMs ?? defaults.timeoutMs;
    this.#ms = this.#firstMs;
    this.#maxMs = givenMs ?? handOverTuning.timeoutMaxMs;
  }

  /** The current limit, in milliseconds from the start of the call. */
  get ms(): number {
    return this.#ms;
  }

  get endsAtMs(): number {
    return this.#startedAtMs + this.#ms;
  }

  /**
   * P5.7: work with a `timeoutMs` of `Infinity` has its client's limit. It restarts during a run, unless nobody has led
   * for that long. After a run that reached the leader it restarts at the end of the lease, so `atMs` may lie ahead.
   */
  restart(atMs: number): void {
    this.#startedAtMs = atMs;
    this.#ms = this.#firstMs;
  }

  leftMs(nowMs: number): number {
    return this.#ms - (nowMs - this.#startedAtMs);
  }

  onHandOver(nowMs: number): void {
    const wantedMs = Math.ceil(nowMs - this.#startedAtMs) + defaults.timeoutMs;
    this.#ms = Math.max(this.#ms, Math.min(wantedMs, this.#maxMs));
  }
}
