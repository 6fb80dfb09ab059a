/**
 * How long a call may take. A limit that the user has set is exact. The default one starts again whenever the leader
 * announces that it hands over, because the leader may wait longer for its work than a call waits for anything else.
 */
import { defaults, handOverTuning } from './tuning.ts';

/** What a server that does not lead has answered. */
interface Refusal {
  /** The epoch of the newest leader that it knows. */
  readonly epoch: bigint | undefined;
  readonly retryAfterMs: number;
}

/**
 * Whether the leader of `epoch` announces a hand-over with this refusal: it still knows itself as the leader, and asks
 * the caller to come back. Electors of every release answer so (`retry-after.ts`).
 */
export function announcesHandOver(refusal: Refusal, epoch: bigint): boolean {
  return refusal.epoch === epoch && refusal.retryAfterMs > 0;
}

export class TimeLimit {
  readonly #startedAtMs: number;
  readonly #maxMs: number;
  #ms: number;

  /** @param givenMs The `timeoutMs` of the call or of its client, if one is set. */
  constructor(startedAtMs: number, givenMs: number | undefined) {
    this.#startedAtMs = startedAtMs;
    this.#ms = givenMs ?? defaults.timeoutMs;
    this.#maxMs = givenMs ?? handOverTuning.timeoutMaxMs;
  }

  /** Milliseconds from the start. */
  get ms(): number {
    return this.#ms;
  }

  leftMs(nowMs: number): number {
    return this.#ms - (nowMs - this.#startedAtMs);
  }

  onHandOver(nowMs: number): void {
    const wantedMs = Math.ceil(nowMs - this.#startedAtMs) + defaults.timeoutMs;
    this.#ms = Math.max(this.#ms, Math.min(wantedMs, this.#maxMs));
  }
}
