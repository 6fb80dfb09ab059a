/** Decides when a monitor may ask nodes again, and lets its loop sleep until then. */
import { Backoff, jittered } from '@herald/core';
import { sleep } from './clock.ts';
import { abort } from './on-abort.ts';
import type { ClientParts } from './parts.ts';
import { monitorTuning as tuning } from './tuning.ts';

export class SearchPace {
  readonly #parts: ClientParts;
  readonly #backoff: Backoff;
  #pausedUntilMs = 0;
  #sleeping: AbortController | undefined;

  constructor(parts: ClientParts) {
    this.#parts = parts;
    const { backoffBaseMs: baseMs, backoffCapMs: capMs } = parts.delays;
    this.#backoff = new Backoff({ baseMs, capMs, random: parts.random });
  }

  /** No node is asked before this. */
  get pausedUntilMs(): number {
    return this.#pausedUntilMs;
  }

  /** Allows the next search at once. */
  resume(nowMs: number): void {
    this.#pausedUntilMs = nowMs;
  }

  /** Pauses after a failure, longer each time. */
  backOff(nowMs: number, leastMs = 0): void {
    this.#pausedUntilMs = nowMs + Math.max(this.#backoff.nextMs(), leastMs);
  }

  resetBackoff(): void {
    this.#backoff.reset();
  }

  /** Pauses because nodes answer but name no leader. */
  slowDown(nowMs: number): void {
    this.#pausedUntilMs = nowMs + jittered(tuning.askBesideMs, 0.5, this.#parts.random);
  }

  /** Resolves after `durationMs`, or when `wake` is called. */
  async sleep(durationMs: number): Promise<void> {
    this.#sleeping = new AbortController();
    await sleep(this.#parts.clock, durationMs, this.#sleeping.signal);
    this.#sleeping = undefined;
  }

  wake(): void {
    if (this.#sleeping !== undefined) abort(this.#sleeping);
  }
}
