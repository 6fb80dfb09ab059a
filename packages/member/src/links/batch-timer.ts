/**
 * Decides when to close and send a batch of this member's own records. An elector spreads many records over several
 * event loop iterations, to avoid blocking the application. Every member verifies one signature per batch, so a batch
 * stays open until it is full, an iteration adds no record, or `openMsMax` has passed. A single record is sent without
 * delay.
 */
import type { SealedRecord } from '@herald/core';
import type { Batches } from '@herald/wire';

/**
 * How long a batch may stay open. A CPU-starved elector can need seconds to fill a batch, and its standbys would
 * conclude that it has stopped publishing.
 */
const openMsMax = 400;

type OpenBatch = Pick<Batches, 'close' | 'isOpen' | 'issued'>;

export class BatchTimer {
  readonly #batches: OpenBatch;
  readonly #onClosed: () => void;
  /** How many records were issued in the current burst. An event loop iteration without a record ends the burst. */
  #recordsInBurst = 0;
  #firstInBatch: { readonly sealed: SealedRecord; readonly issuedAtMs: number } | undefined;

  constructor(batches: OpenBatch, onClosed: () => void) {
    this.#batches = batches;
    this.#onClosed = onClosed;
  }

  issued(sealed: SealedRecord, nowMs: number): void {
    const firstInBatch =
      this.#firstInBatch && this.#batches.isOpen(this.#firstInBatch.sealed)
        ? this.#firstInBatch
        : undefined;
    const isBatchOverdue =
      firstInBatch !== undefined && nowMs - firstInBatch.issuedAtMs >= openMsMax;
    if (isBatchOverdue) this.#close();
    if (isBatchOverdue || firstInBatch === undefined)
      this.#firstInBatch = { sealed, issuedAtMs: nowMs };
    this.#batches.issued(sealed);
    this.expectMore();
  }

  /** Signals that more records will follow, so that the next record is batched instead of being sent at once. */
  expectMore(): void {
    if (this.#recordsInBurst++ > 0) return;
    queueMicrotask(() => {
      this.#closeWhenIdle(1);
    });
  }

  #closeWhenIdle(countBefore: number): void {
    const count = this.#recordsInBurst;
    if (count > countBefore) {
      setImmediate(() => {
        this.#closeWhenIdle(count);
      });
      return;
    }
    this.#recordsInBurst = 0;
    this.#close();
  }

  #close(): void {
    this.#batches.close();
    this.#onClosed();
  }
}
