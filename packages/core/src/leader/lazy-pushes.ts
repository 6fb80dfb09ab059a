/**
 * Elections whose change has yet to go to lazy links. They leave in the order in which they came, so the changes of one
 * moment leave together, and the next due time is known without a search.
 */
import type { ElectionName } from '../ids.ts';

export class LazyPushes {
  /** Due times, which ascend. */
  readonly #planned = new Map<ElectionName, number>();
  #nextDueMs = Infinity;
  #lastDueMs = -Infinity;

  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  /** A later change does not put off a push that is planned. */
  plan(election: ElectionName, dueMs: number): void {
    if (this.#planned.has(election)) return;
    this.#lastDueMs = Math.max(this.#lastDueMs, dueMs);
    this.#nextDueMs = Math.min(this.#nextDueMs, this.#lastDueMs);
    this.#planned.set(election, this.#lastDueMs);
  }

  takeDue(nowMs: number): readonly ElectionName[] {
    const due: ElectionName[] = [];
    this.#nextDueMs = Infinity;
    for (const [election, dueMs] of this.#planned) {
      if (dueMs > nowMs) {
        this.#nextDueMs = dueMs;
        break;
      }
      this.#planned.delete(election);
      due.push(election);
    }
    return due;
  }
}
