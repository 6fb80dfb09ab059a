/**
 * Builds the content that a signature covers: a prefix with the kind of content and the cluster's
 * name, followed by the exact bytes of a record or batch. So a record is not valid in another
 * cluster that trusts the same key, and nothing else that the key signs can pass for a record.
 *
 * A record's age is not signed, because it changes at each hop. `verify`, guard and fence do not depend on it.
 */
import type { ClusterName, SealedRecord } from '@herald/core';
import { ownedCopy } from '../base/owned-copy.ts';

export class SignedContent {
  readonly #recordPrefix: Buffer;
  readonly #batchPrefix: Buffer;

  /**
   * Each prefix ends in a zero byte, which no cluster name contains, so one cluster's prefix is
   * never the start of another's.
   */
  constructor(cluster: ClusterName) {
    this.#recordPrefix = ownedCopy(Buffer.from(`herald.v1.record\0${cluster}\0`));
    this.#batchPrefix = ownedCopy(Buffer.from(`herald.v1.batch\0${cluster}\0`));
  }

  ofRecord(bytes: Uint8Array): Buffer {
    return Buffer.concat([this.#recordPrefix, bytes]);
  }

  /**
   * The content includes the records' own signatures. Otherwise a member could corrupt one, honest
   * members would forward it, and clients would reject the record. The length prefixes keep a
   * forger from shifting the boundaries between the parts.
   */
  ofBatch(records: readonly SealedRecord[]): Buffer {
    let length = this.#batchPrefix.byteLength;
    for (const { bytes, signature } of records) {
      length += 2 + bytes.byteLength + 2 + signature.byteLength;
    }
    const content = Buffer.allocUnsafe(length);
    let at = this.#batchPrefix.copy(content);
    const append = (part: Uint8Array): void => {
      at = content.writeUInt16BE(part.byteLength, at);
      content.set(part, at);
      at += part.byteLength;
    };
    for (const { bytes, signature } of records) {
      append(bytes);
      append(signature);
    }
    return content;
  }
}
