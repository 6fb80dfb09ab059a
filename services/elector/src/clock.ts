/**
 * All time that an elector reads or waits for. No other file of the campaign, of etcd's client, of the history or of jobs has a
 * timer of its own, so the simulator runs them in virtual time as they are shipped.
 */
import { systemClock } from '@herald/member';
import type { LeaseClock } from '@herald/member';
import { startProcessTimer, timeLimit } from '@herald/program/clock';
import type { Timeout } from '@herald/program/clock';

/** How long this process may be kept from everything else. */
const sliceMs = 5;

export abstract class Clock implements LeaseClock {
  /** Milliseconds, monotonic, counting suspension. */
  abstract nowMs(): number;

  /** The time of day, in milliseconds since 1970. It can jump, so only due times of jobs go by it. */
  abstract dayMs(): number;

  /**
   * Calls `then` after the delay; without one, in the next turn of the event loop.
   *
   * @returns cancels the call
   */
  abstract after(delayMs: number, then: () => void): () => void;

  /** Resolves after the delay, or as soon as `signal` aborts; the caller looks at the signal. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        signal?.removeEventListener('abort', end);
        resolve();
      };
      const cancel = this.after(delayMs, end);
      signal?.addEventListener('abort', end);
    });
  }

  /** Aborts after the delay by this clock, or with `signal`. */
  timeout(delayMs: number, signal?: AbortSignal): Timeout {
    return timeLimit(delayMs, signal, (ms, then) => this.after(ms, then));
  }

  /** Does it for each, and lets others have their turn in between. */
  async inSlices<Item>(items: Iterable<Item>, act: (item: Item) => void): Promise<void> {
    let sinceMs = this.nowMs();
    for (const item of items) {
      act(item);
      if (this.nowMs() - sinceMs < sliceMs) continue;
      await this.sleep(0);
      sinceMs = this.nowMs();
    }
  }
}

class ProcessClock extends Clock {
  nowMs(): number {
    return systemClock.nowMs();
  }

  dayMs(): number {
    return new Date().getTime();
  }

  after(delayMs: number, then: () => void): () => void {
    if (delayMs <= 0) {
      const immediate = setImmediate(then);
      return () => clearImmediate(immediate);
    }
    return startProcessTimer(delayMs, then);
  }
}

export const processClock: Clock = new ProcessClock();
