/**
 * How long to wait after a failure: exponential back-off with full jitter (Marc Brooker, "Exponential Backoff
 * And Jitter", AWS Architecture Blog, 2015), so that processes that failed together do not return together.
 */
import type { Random } from './random.ts';

interface BackoffRange {
  /** Upper bound of the first delay; doubles with each failure. */
  readonly baseMs: number;
  /** Upper bound of every delay. */
  readonly capMs: number;
}

/** The shortest delay, so that a random generator that returns zeros causes no busy loop. */
const floorMs = 2;

export class Backoff {
  readonly #range: BackoffRange;
  readonly #random: Random;
  #ceilingMs: number;

  constructor({ random, ...range }: BackoffRange & { readonly random: Random }) {
    this.#range = range;
    this.#random = random;
    this.#ceilingMs = range.baseMs;
  }

  nextMs(): number {
    const ceilingMs = Math.min(this.#range.capMs, this.#ceilingMs);
    this.#ceilingMs = 2 * ceilingMs;
    const leastMs = Math.min(floorMs, ceilingMs);
    return leastMs + this.#random() * (ceilingMs - leastMs);
  }

  /** Call this after a success, so that the delays start again from `baseMs`. */
  reset(): void {
    this.#ceilingMs = this.#range.baseMs;
  }
}
