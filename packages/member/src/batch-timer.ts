/**
 * Decides when a batch of this member's own records is complete. An elector issues many records
 * over several turns of the event loop, to avoid blocking its program. Every batch costs every
 * member a signature check, so a batch stays open until it is full, a turn adds nothing, or it has
 * waited for too long. A single record is sent without delay.
 */
import type { SealedRecord } from '@herald/core';
import type { Batches } from '@herald/wire';

/** A starved elector can need seconds to fill a batch, and its standbys would take it for silent. */
const openMsMax = 400;

type OpenBatch = Pick<Batches, 'close' | 'isOpen' | 'issued'>;

export class BatchTimer {
  readonly #batches: OpenBatch;
  readonly #onClosed: () => void;
  /** How many records were issued since the last turn of the event loop that added none. */
  #count = 0;
  #first: { readonly sealed: SealedRecord; readonly atMs: number } | undefined;

  constructor(batches: OpenBatch, onClosed: () => void) {
    this.#batches = batches;
    this.#onClosed = onClosed;
  }

  issued(sealed: SealedRecord, nowMs: number): void {
    const first = this.#first && this.#batches.isOpen(this.#first.sealed) ? this.#first : undefined;
    const isLate = first !== undefined && nowMs - first.atMs >= openMsMax;
    if (isLate) this.#close();
    if (isLate || first === undefined) this.#first = { sealed, atMs: nowMs };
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
    this.#close();
  }

  #close(): void {
    this.#batches.close();
    this.#onClosed();
  }
}
