/**
 * The guardian's calls to etcd. They are written by hand over Node's HTTP/2, because the etcd library takes far more
 * memory, and etcd's JSON gateway can be off.
 */
import type { ClientHttp2Session, IncomingHttpHeaders } from 'node:http2';

export const status = { ok: 0, deadlineExceeded: 4, notFound: 5, unavailable: 14 } as const;

export interface Answer {
  readonly status: number;
  readonly message: Buffer;
}

/** Rejects if this member does not answer, or cannot serve. */
export function call(
  session: ClientHttp2Session,
  method: string,
  request: readonly number[],
  token: string,
  timeoutMs: number,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const stream = session.request({
      ':method': 'POST',
      ':path': `/etcdserverpb.${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(token !== '' && { token }),
    });
    const late = setTimeout(() => {
      reject(new Error('no answer in time'));
    }, timeoutMs);
    // gRPC prefixes each message with a compression flag and a four-byte length.
    const prefix = Buffer.alloc(5);
    const chunks: Buffer[] = [];
    let code: number = status.unavailable;
    const readStatus = (headers: IncomingHttpHeaders): void => {
      code = Number(headers['grpc-status'] ?? code);
    };
    stream.on('response', readStatus);
    stream.on('trailers', readStatus);
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('error', reject);
    stream.on('close', () => {
      clearTimeout(late);
      const isServed = code !== status.unavailable && code !== status.deadlineExceeded;
      if (isServed)
        resolve({ status: code, message: Buffer.concat(chunks).subarray(prefix.length) });
      else reject(new Error('no answer'));
    });
    prefix.writeUInt32BE(request.length, 1);
    stream.end(Buffer.from([...prefix, ...request]));
  });
}

/** A protobuf varint: seven bits per byte, lowest first. */
export function varint(value: bigint): readonly number[] {
  const byte = Number(value & 0x7fn);
  return value > 0x7fn ? [byte | 0x80, ...varint(value >> 7n)] : [byte];
}

/** A field that holds text or a message. */
export function field(number: number, value: string | readonly number[]): readonly number[] {
  const bytes = typeof value === 'string' ? Buffer.from(value) : value;
  return [(number << 3) | 2, ...varint(BigInt(bytes.length)), ...bytes];
}

/** The bytes of a field, in a message that has only varints and length-delimited fields; empty if it is absent. */
export function readField(message: Buffer, number: number): Buffer {
  let at = 0;
  const readVarint = (): number => {
    const byte = message.readUInt8(at++);
    return byte > 0x7f ? (byte & 0x7f) + 0x80 * readVarint() : byte;
  };
  while (at < message.length) {
    const [tag, valueAt, length] = [readVarint(), at, readVarint()];
    const [from, to] = (tag & 7) === 0 ? [valueAt, at] : [at, at + length];
    if (tag >> 3 === number) return message.subarray(from, to);
    at = to;
  }
  return Buffer.alloc(0);
}
