/**
 * Virtual time for code that uses promises. All callbacks that an event triggers run before the
 * next event.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { EventQueue } from './event-queue.ts';

interface Event {
  run: (() => void) | undefined;
}

/**
 * Resolves after all pending promise callbacks. `nextTick` does that if it is called from such a
 * callback, and is cheaper than a turn of the event loop.
 */
function afterPromises(resolve: (value?: unknown) => void): void {
  process.nextTick(resolve);
}

export class VirtualTime {
  readonly #events = new EventQueue<Event>();
  #nowMs = 0;
  #steps = 0;

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Events so far. */
  get steps(): number {
    return this.#steps;
  }

  /** @returns a function that cancels the event */
  after(delayMs: number, run: () => void): () => void {
    const event: Event = { run };
    this.#events.push(this.#nowMs + Math.max(0, delayMs), event);
    return () => {
      event.run = undefined;
    };
  }

  /**
   * Runs all events of the next `forMs`.
   *
   * @param isDone Called after each event; true ends the run there.
   * @returns whether it ended that way
   */
  async run(forMs: number, isDone: () => boolean): Promise<boolean> {
    const endMs = this.#nowMs + forMs;
    // Callbacks that the caller has triggered run first.
    await nextTurn();
    while (this.#events.nextMs <= endMs) {
      const next = this.#events.pop();
      if (next?.event.run === undefined) continue;
      this.#nowMs = next.atMs;
      this.#steps++;
      next.event.run();
      await new Promise(afterPromises);
      if (isDone()) return true;
    }
    this.#nowMs = endMs;
    return false;
  }
}
