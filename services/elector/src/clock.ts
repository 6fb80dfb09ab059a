/**
 * All time that an elector reads or waits for. No other file of the campaign, of etcd's client, of the history or of jobs has a
 * timer of its own, so the simulator runs them in virtual time as they are shipped.
 */
import { systemClock } from '@herald/member';
import type { LeaseClock } from '@herald/member';

/** A time limit. Disposing it clears its timer, and leaves its signal as it is. */
export interface Timeout extends Disposable {
  readonly signal: AbortSignal;
}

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

  /**
   * Aborts after the delay, or with `signal`. It holds its timer, unlike `AbortSignal.timeout`, which Node 20 collects inside
   * of `AbortSignal.any`.
   */
  timeout(delayMs: number, signal?: AbortSignal): Timeout {
    const late = new AbortController();
    const dispose = (): void => {
      cancel();
      signal?.removeEventListener('abort', follow);
    };
    const follow = (): void => {
      dispose();
      late.abort(signal?.reason);
    };
    const cancel = this.after(delayMs, () => {
      dispose();
      late.abort(new DOMException(`timed out after ${delayMs} ms`, 'TimeoutError'));
    });
    if (signal?.aborted === true) follow();
    else signal?.addEventListener('abort', follow);
    return { signal: late.signal, [Symbol.dispose]: dispose };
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

/** `setTimeout` fires at once for a longer delay. */
const timerMsMax = 2 ** 31 - 1;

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
    let timer: NodeJS.Timeout;
    const arm = (leftMs: number): void => {
      timer =
        leftMs > timerMsMax
          ? setTimeout(arm, timerMsMax, leftMs - timerMsMax)
          : setTimeout(then, leftMs);
    };
    arm(delayMs);
    return () => clearTimeout(timer);
  }
}

export const processClock: Clock = new ProcessClock();
