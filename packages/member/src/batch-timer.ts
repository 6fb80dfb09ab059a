/**
 * Decides when a batch of this member's own records is complete. An elector issues many records
 * over several turns of the event loop, to avoid blocking its program. Every batch costs every
 * member a signature check, so a batch stays open until it is full or a turn adds nothing. A single
 * record is sent without delay.
 */
import type { SealedRecord } from '@herald/core';
import type { Batches } from '@herald/wire';

export class BatchTimer {
  readonly #batches: Pick<Batches, 'close' | 'issued'>;
  readonly #onClosed: () => void;
  /** How many records were issued since the last turn of the event loop that added none. */
  #count = 0;

  constructor(batches: Pick<Batches, 'close' | 'issued'>, onClosed: () => void) {
    this.#batches = batches;
    this.#onClosed = onClosed;
  }

  issued(sealed: SealedRecord): void {
    this.#batches.issued(sealed);
    this.expectMore();
  }

  /** Counts as a record, so that the next one is not taken for a single one. */
  expectMore(): void {
    if (this.#count++ > 0) return;
    queueMicrotask(() => {
      this.#closeIfStill(1);
    });
  }

  #closeIfStill(countBefore: number): void {
    const count = this.#count;
    if (count > countBefore) {
      setImmediate(() => {
        this.#closeIfStill(count);
      });
      return;
    }
    this.#count = 0;
    this.#batches.close();
    this.#onClosed();
  }
}
