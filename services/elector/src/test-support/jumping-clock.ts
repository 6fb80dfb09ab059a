/** A clock for tests that jumps to its next timer whenever nothing else is left to do. */
import assert from 'node:assert/strict';
import { ElectorClock, processClock } from '../time/clock.ts';

export class JumpingClock extends ElectorClock {
  #atMs = 0;
  readonly #timers = new Set<{ readonly dueMs: number; readonly then: () => void }>();
  nowMs = (): number => this.#atMs;
  dayMs = (): number => this.#atMs;

  get pendingTimers(): number {
    return this.#timers.size;
  }

  startTimer(delayMs: number, then: () => void): () => void {
    const timer = { dueMs: this.#atMs + delayMs, then };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  stall(forMs: number): void {
    this.#atMs += forMs;
  }

  async advance(forMs: number): Promise<void> {
    // The second wait comes after all other timers that are due at the same time.
    await this.runUntil(this.sleep(forMs).then(() => this.sleep(0)));
  }

  /** @returns when `promise` resolved */
  async runUntil(promise: Promise<void>): Promise<number> {
    const done = promise.then(() => true);
    while (!(await Promise.race([done, processClock.sleep(0)]))) {
      const [next] = [...this.#timers].sort((a, b) => a.dueMs - b.dueMs);
      assert.ok(next !== undefined, 'it waits for nothing');
      this.#timers.delete(next);
      this.#atMs = Math.max(this.#atMs, next.dueMs);
      next.then();
    }
    return this.#atMs;
  }
}
