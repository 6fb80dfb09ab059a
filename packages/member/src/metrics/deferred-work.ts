/**
 * Postpones the bookkeeping for a leader record, so that forwarding the record is not delayed (P3.1). Call `flush`
 * before reading or changing the state that the tasks update. Otherwise that state could show no leader although a
 * leader record has already arrived.
 */
import { callSafely } from '../answers/observers.ts';

/** The queue is flushed at this length, so it stays bounded even if fake timers keep `setImmediate` from firing. */
const pendingMax = 64;

export class DeferredWork {
  readonly #pending: (() => void)[] = [];

  add(task: () => void): void {
    const count = this.#pending.push(task);
    // `setImmediate` fires just after node:http2 has written its pending data. A microtask would run before the write.
    if (count === 1) setImmediate(() => this.flush());
    else if (count === pendingMax) this.flush();
  }

  flush(): void {
    for (const task of this.#pending.splice(0)) callSafely(task);
  }
}
