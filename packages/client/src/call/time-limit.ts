/**
 * The time limit of a call. A limit that the user has set is exact. The default limit restarts whenever the leader
 * announces a hand-over, because the leader may wait for its work for longer than a call normally waits.
 *
 * Rule P5.7: A `timeoutMs` of the call or its client is exact. Without one, a call times out 5 s after its start. That
 * limit restarts whenever the leader announces a hand-over, up to 15 s in total. An operator's order has no such
 * maximum. A stub's call without a deadline has the same default limit, unless the client sets `timeoutMs`. In that
 * case it is repeated for a fixed 5 s. Work with a `timeoutMs` of `Infinity` has its client's limit, which restarts
 * at the end of the lease after a run that has reached the leader, and during a run unless members report that
 * nobody has led for that long.
 */
import { defaults, handOverTuning } from '../base/tuning.ts';

/** What a server that does not lead has answered. */
interface Refusal {
  /** The epoch of the newest leader that it knows. */
  readonly epoch: bigint | undefined;
  readonly retryAfterMs: number;
}

/**
 * Whether this refusal announces a hand-over by the leader of `epoch`: it still names itself as the leader, and asks
 * the caller to retry. Electors of every release answer this way (`retry-after.ts`).
 */
export function announcesHandOver(refusal: Refusal, epoch: bigint): boolean {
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

  /** @param atMs May lie in the future. */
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
