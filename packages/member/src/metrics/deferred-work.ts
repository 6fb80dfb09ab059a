/**
 * Postpones the bookkeeping for a record until the record has been forwarded, so that no other member waits for it
 * (P3.1). The owner must call `flush` before it reads or otherwise changes its state. A reader could otherwise see a
 * gap without a leader that a pending record has already closed.
 */
import { safeHook } from '@herald/wire';

/** Bounds the queue, also if a program's fake timers have swallowed the immediate. */
const pendingMax = 64;

const runSafely = safeHook('observer', (task: () => void) => task());

export class DeferredWork {
  readonly #pending: (() => void)[] = [];

  add(task: () => void): void {
    const count = this.#pending.push(task);
    // A microtask is too early, because node:http2 writes in a native immediate, which runs just before this one.
    if (count === 1) setImmediate(() => this.flush());
    else if (count === pendingMax) this.flush();
  }

  flush(): void {
    for (const task of this.#pending.splice(0)) runSafely(task);
  }
}
