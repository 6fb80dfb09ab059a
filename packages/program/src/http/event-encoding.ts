/**
 * Turns the text of an event stream into bytes, once for all readers that get the same event.
 *
 * With gzip, each event is compressed by itself into blocks that end at a byte, so readers can share those blocks too. Only
 * the header and the checksum belong to one reader. A compressing stream for each reader would repeat the work.
 */
import { constants, crc32, deflateRawSync, gzipSync } from 'node:zlib';

/** A part of a stream. */
export class Chunk {
  readonly plain: Buffer;
  #deflated: Buffer | undefined;

  constructor(text: string) {
    this.plain = Buffer.from(text);
  }

  get deflated(): Buffer {
    const options = { finishFlush: constants.Z_SYNC_FLUSH, level: constants.Z_BEST_SPEED };
    return (this.#deflated ??= deflateRawSync(this.plain, options));
  }
}

/** The bytes of one reader's stream. */
export interface Encoding {
  readonly headers: Readonly<Record<string, string>>;
  readonly start: Buffer;
  bytesOf(chunk: Chunk): Buffer;
  end(): Buffer;
}

const nothing = Buffer.alloc(0);

export const identity: Encoding = {
  headers: {},
  start: nothing,
  bytesOf: ({ plain }) => plain,
  end: () => nothing,
};

/** RFC 1952: a header of 10 bytes, a last block of 2, the checksum and the size. */
const emptyGzip = gzipSync(nothing);

export function gzip(): Encoding {
  let [checksum, size] = [0, 0];
  return {
    headers: { 'content-encoding': 'gzip' },
    start: emptyGzip.subarray(0, 10),
    bytesOf: (chunk) => {
      checksum = crc32(chunk.plain, checksum);
      size = (size + chunk.plain.length) >>> 0;
      return chunk.deflated;
    },
    end: () => {
      const end = Buffer.from(emptyGzip.subarray(10));
      end.writeUInt32LE(checksum, 2);
      end.writeUInt32LE(size, 6);
      return end;
    },
  };
}

/** @param accepted The request's `accept-encoding`. */
export function acceptsGzip(accepted: string | undefined): boolean {
  return /(?:^|,)\s*gzip\s*(?:,|$|;\s*q=(?:1|0\.\d*[1-9]))/i.test(accepted ?? '');
}
