/**
 * The batches that a member can pass on. An elector renews all its leaderships at one moment, and to check a signature
 * costs several times as much as all else that a member does with a record. So the records that an elector issues together
 * get one more signature, over all of them. A link that has all records of a batch waiting sends them as one message with
 * that signature, and its peer checks only this one.
 *
 * Nothing depends on a batch. Each record keeps its own signature, which counts wherever it travels without its batch.
 */
import type { ElectionName, SealedRecord } from '@herald/core';
import { fitsOneMessage, pushBytesMax } from '../link-messages.ts';
import type { PushesFrame } from '../link-messages.ts';
import type { RecordSigner } from './record-signer.ts';
import type { RecordCheck, SignedBatch } from './trust-set.ts';

export class Batches {
  readonly #signer: RecordSigner | undefined;
  readonly #trust: RecordCheck | undefined;
  /** By its first record, and forgotten with it. */
  readonly #known = new WeakMap<SealedRecord, SignedBatch>();
  /** The open batch: what this member has issued since it closed the last one. */
  readonly #issued = new Map<ElectionName, SealedRecord>();
  #issuedBytes = 0;

  constructor(keys: {
    readonly signer?: RecordSigner | undefined;
    readonly trust?: RecordCheck | undefined;
  }) {
    this.#signer = keys.signer;
    this.#trust = keys.trust;
  }

  /** Adds a record of this member's own to the open batch. If that is full, it is closed first. */
  issued(sealed: SealedRecord): void {
    if (this.#signer === undefined) return;
    if (!fitsOneMessage(this.#issuedBytes + pushBytesMax(sealed))) this.close();
    this.#issued.set(sealed.record.election, sealed);
    this.#issuedBytes += pushBytesMax(sealed);
  }

  /** Whether this record has to wait for the rest of its batch. */
  isOpen(sealed: SealedRecord): boolean {
    return this.#issued.get(sealed.record.election) === sealed;
  }

  /** Signs the open batch. */
  close(): void {
    const signer = this.#signer;
    // The key may have been replaced meanwhile.
    const records = [...this.#issued.values()].filter(({ keyId }) => keyId === signer?.keyId);
    this.#issued.clear();
    this.#issuedBytes = 0;
    if (signer === undefined || records.length < 2) return;
    this.#remember({ records, signature: signer.signBatch(records) });
  }

  /**
   * Checks the signature of a message, if it has one. If it holds, its records need no check of their own.
   *
   * @returns false if it is forged
   */
  verify({ pushes, signature }: PushesFrame): boolean {
    if (signature === undefined || this.#trust?.objectionToBatch === undefined) return true;
    const batch = { records: pushes.map(({ sealed }) => sealed), signature };
    const objection = this.#trust.objectionToBatch(batch);
    if (objection === undefined) this.#remember(batch);
    // Any other objection concerns each record, and is raised when that is checked.
    return objection !== 'bad-signature';
  }

  startingWith(sealed: SealedRecord): SignedBatch | undefined {
    return this.#known.get(sealed);
  }

  #remember(batch: SignedBatch): void {
    const [first] = batch.records;
    if (first !== undefined) this.#known.set(first, batch);
  }
}
