/**
 * Decides what a signature is over: the very bytes of a record or a batch, behind what they are and for which cluster.
 * So a record of one cluster proves nothing in another one that trusts the same key, and neither does
 * anything else that the key may ever sign.
 */
import type { ClusterName, SealedRecord } from '@herald/core';

export class SignedContent {
  readonly #recordPrefix: Buffer;
  readonly #batchPrefix: Buffer;

  /** Each prefix ends in the byte 0, which no name of a cluster holds: no two clusters have the start in common. */
  constructor(cluster: ClusterName) {
    this.#recordPrefix = Buffer.from(`herald.v1.record\0${cluster}\0`);
    this.#batchPrefix = Buffer.from(`herald.v1.batch\0${cluster}\0`);
  }

  ofRecord(bytes: Uint8Array): Buffer {
    return Buffer.concat([this.#recordPrefix, bytes]);
  }

  /**
   * Covers the records' own signatures, too. Otherwise a member could damage one, honest members would pass it on, and
   * clients would refuse the record. The lengths keep anybody from moving the borders between the parts.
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
