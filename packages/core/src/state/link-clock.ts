/**
 * Computes an upper bound on a frame's time in transit. The two clocks differ by an unknown offset,
 * but a reply cannot have taken longer than its whole round trip. For each frame we take the
 * difference between arrival time and sending time. If that difference is larger than it was for
 * the reply, the frame spent the excess waiting: in queues, in a partitioned network, or in a
 * socket while this member was paused. So neither a delay nor a slower route makes a record look
 * younger than it is.
 */

/** Only the latest round trips count, because clocks drift apart by some milliseconds a minute. */
const roundTripsMax = 4;

/**
 * If no round trip has been measured, a frame's delay is compared with that of the quickest frame
 * in the last one or two windows of this length.
 */
const windowMs = 30_000;

interface RoundTrip {
  readonly ms: number;
  /**
   * The smallest value of arrival time (our clock) minus sending time (the peer's clock), over the reply and all later
   * frames.
   */
  quickestMs: number;
}

export function timestamp(nowMs: number): number {
  return Math.floor(nowMs) | 0;
}

export class LinkClock {
  readonly #roundTrips: RoundTrip[] = [];
  /**
   * The first difference between arrival time and sending time. Later differences are relative to
   * it, because both clocks are known only modulo 2^32 ms.
   */
  #firstOffsetMs: number | undefined;
  #windowMinMs = Infinity;
  #previousWindowMinMs = Infinity;
  #windowSinceMs = -Infinity;

  /** The shortest recent round-trip time, in milliseconds; 0 if none has been measured yet. */
  get roundTripMs(): number {
    if (this.#roundTrips.length === 0) return 0;
    return Math.min(...this.#roundTrips.map(({ ms }) => ms));
  }

  get samples(): number {
    return this.#roundTrips.length;
  }

  measured(roundTripMs: number, sentAtMs: number, nowMs: number): void {
    if (this.#roundTrips.length >= roundTripsMax) this.#roundTrips.shift();
    const quickestMs = this.#differenceMs(sentAtMs, nowMs);
    this.#roundTrips.push({ ms: Math.max(0, roundTripMs), quickestMs });
  }

  /** An upper bound on the transit time of a frame that arrives now, in milliseconds. */
  delayMs(sentAtMs: number, nowMs: number): number {
    const differenceMs = this.#differenceMs(sentAtMs, nowMs);
    if (this.#roundTrips.length === 0) return differenceMs - this.#quickestMs(differenceMs, nowMs);
    let delayMs = Infinity;
    for (const answer of this.#roundTrips) {
      answer.quickestMs = Math.min(answer.quickestMs, differenceMs);
      delayMs = Math.min(delayMs, answer.ms + differenceMs - answer.quickestMs);
    }
    return delayMs;
  }

  #quickestMs(differenceMs: number, nowMs: number): number {
    if (nowMs - this.#windowSinceMs > windowMs) {
      this.#windowSinceMs = nowMs;
      this.#previousWindowMinMs = this.#windowMinMs;
      this.#windowMinMs = differenceMs;
    }
    this.#windowMinMs = Math.min(this.#windowMinMs, differenceMs);
    return Math.min(this.#windowMinMs, this.#previousWindowMinMs);
  }

  #differenceMs(sentAtMs: number, nowMs: number): number {
    const differenceMs = (timestamp(nowMs) - sentAtMs) | 0;
    this.#firstOffsetMs ??= differenceMs;
    return (differenceMs - this.#firstOffsetMs) | 0;
  }
}
