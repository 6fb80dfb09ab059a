/** The process's clock, which a test can also move forward. A lease can then be long in etcd, and short to wait for. */
import { ElectorClock, processClock } from '../time/clock.ts';

export class SkippingClock extends ElectorClock {
  #skippedMs = 0;
  /** Each function sets its timer again, for the time that is left. */
  readonly #timers = new Set<() => void>();
  nowMs = (): number => processClock.nowMs() + this.#skippedMs;
  dayMs = (): number => processClock.dayMs();

  startTimer(delayMs: number, then: () => void): () => void {
    const dueMs = this.nowMs() + delayMs;
    let cancel = (): void => undefined;
    const set = (): void => {
      cancel();
      cancel = processClock.startTimer(dueMs - this.nowMs(), () => {
        this.#timers.delete(set);
        then();
      });
    };
    this.#timers.add(set);
    set();
    return () => {
      this.#timers.delete(set);
      cancel();
    };
  }

  skip(forMs: number): void {
    this.#skippedMs += forMs;
    for (const set of this.#timers) set();
  }
}
