/**
 * The pushes that wait for one link: the newest of each election, so a slow peer never causes a backlog. Decides which
 * of them share a message.
 */
import type { ElectionName, PushFrame } from '@herald/core';
import { fitsOneMessage, pushBytesMax } from './link-messages.ts';
import type { PushesFrame } from './link-messages.ts';
import type { Batches } from './signing/batches.ts';

export class PushQueue {
  readonly #batches: Batches;
  readonly #waiting = new Map<ElectionName, PushFrame>();

  constructor(batches: Batches) {
    this.#batches = batches;
  }

  add(push: PushFrame): void {
    this.#waiting.set(push.sealed.record.election, push);
  }

  /** The push that has waited longest, for a peer that takes one in each message. */
  takeOne(): PushFrame | undefined {
    const [push] = this.#waiting.values();
    if (push !== undefined) this.#remove(push);
    return push;
  }

  /** The next message: a whole batch, or as many pushes as fit and come before the next one. An open batch stays. */
  take(): PushFrame | PushesFrame | undefined {
    const pushes: PushFrame[] = [];
    let bytes = 0;
    for (const push of this.#waiting.values()) {
      if (this.#batches.isOpen(push.sealed)) continue;
      const batch = this.#batchFrom(push);
      if (batch !== undefined && pushes.length === 0) {
        for (const each of batch.pushes) this.#remove(each);
        return batch;
      }
      bytes += pushBytesMax(push.sealed);
      if (batch !== undefined || !fitsOneMessage(bytes)) break;
      this.#remove(push);
      pushes.push(push);
    }
    return pushes.length > 1 ? { kind: 'pushes', pushes } : pushes[0];
  }

  /** The batch that begins with this push, if all its records wait. */
  #batchFrom(first: PushFrame): PushesFrame | undefined {
    const batch = this.#batches.startingWith(first.sealed);
    if (batch === undefined) return undefined;
    const pushes: PushFrame[] = [];
    let bytes = 0;
    for (const sealed of batch.records) {
      const push = this.#waiting.get(sealed.record.election);
      bytes += pushBytesMax(sealed);
      if (push?.sealed !== sealed || !fitsOneMessage(bytes)) return undefined;
      pushes.push(push);
    }
    return { kind: 'pushes', pushes, signature: batch.signature };
  }

  #remove(push: PushFrame): void {
    this.#waiting.delete(push.sealed.record.election);
  }
}
