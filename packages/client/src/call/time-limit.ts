/**
 * The time limit of a call. The default limit is extended during a hand-over, because the leader may take longer than
 * that limit to drain its running work.
 *
 * Rule P5.7: A `timeoutMs` of the call or its client is exact. Without one, a call has 5 s, which restart whenever
 * the leader announces a hand-over, up to 15 s in total. An operator's `stepDown` or `pause` has no such maximum. A
 * stub's call without a deadline has the default limit too, or a fixed 5 s if its client sets `timeoutMs`.
 */
import { defaults, handOverTuning } from '../base/tuning.ts';

/** The content of a NOT_LEADER refusal. */
interface NotLeaderAnswer {
  /** The epoch of the newest leader that the refusing server knows. */
  readonly epoch: bigint | undefined;
  readonly retryAfterMs: number;
}

/**
 * Whether a refusal shows that the leader of `epoch` is handing over: the refusal has that same epoch and a retry
 * delay. Electors of every release answer this way (`retry-after.ts`).
 */
export function announcesHandOver(refusal: NotLeaderAnswer, epoch: bigint): boolean {
  return refusal.epoch === epoch && refusal.retryAfterMs > 0;
}

export class TimeLimit {
  #startedAtMs: number;
  readonly #initialLimitMs: number;
  readonly #maxMs: number;
  #ms: number;

  /** @param givenMs The `timeoutMs` of the call or of its client, if one is set. */
  constructor(startedAtMs: number, givenMs: number | undefined) {
    this.#startedAtMs = startedAtMs;
    this.#initialLimitMs = givenMs ?? defaults.timeoutMs;
    this.#ms = this.#initialLimitMs;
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
   * P5.7: restarts the limit from `atMs`, which may be in the future. A call with `timeoutMs: Infinity` keeps
   * restarting the client's default limit while its work runs, unless the leader has been missing for that long. If the
   * work reaches the leader and then fails, the limit restarts from the end of the leader's lease.
   */
  restart(atMs: number): void {
    this.#startedAtMs = atMs;
    this.#ms = this.#initialLimitMs;
  }

  leftMs(nowMs: number): number {
    return this.#ms - (nowMs - this.#startedAtMs);
  }

  onHandOver(nowMs: number): void {
    const extendedLimitMs = Math.ceil(nowMs - this.#startedAtMs) + defaults.timeoutMs;
    this.#ms = Math.max(this.#ms, Math.min(extendedLimitMs, this.#maxMs));
  }
}
