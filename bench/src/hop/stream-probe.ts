/**
 * Notes when the HTTP/2 streams of a process read and write records, and logs the times on SIGUSR2. It is loaded with
 * `--import`, so it measures a bare relay and any version of Herald alike. A write counts when it has completed,
 * because Node hands it to the socket only after the code that is running has returned.
 */
import { Duplex, Readable, Writable } from 'node:stream';
import { monotonicNowMs } from '@herald/program/clock';

export type StreamTimes = Readonly<Record<'readsMs' | 'writesMs', number[]>>;

/** A signed record is longer than this, and a heartbeat is shorter. */
const recordBytesMin = 100;
const times: StreamTimes = { readsMs: [], writesMs: [] };

function isRecord(stream: Duplex, chunk: unknown): boolean {
  const isLong = chunk instanceof Uint8Array && chunk.length >= recordBytesMin;
  // Node does not export the classes of these streams.
  return isLong && stream.constructor.name.endsWith('Http2Stream');
}

Object.assign(Duplex.prototype, {
  push(this: Duplex, chunk: unknown, encoding?: BufferEncoding): boolean {
    if (isRecord(this, chunk)) times.readsMs.push(monotonicNowMs());
    return Readable.prototype.push.call(this, chunk, encoding);
  },
  write(this: Duplex, ...args: unknown[]): boolean {
    if (isRecord(this, args[0])) {
      // grpc-js always passes a callback.
      const done = args.pop() as (error: unknown) => void;
      args.push((error: unknown) => {
        times.writesMs.push(monotonicNowMs());
        done(error);
      });
    }
    return Writable.prototype.write.apply(this, args as Parameters<Writable['write']>);
  },
});

process.on('SIGUSR2', () => {
  process.stderr.write(`${JSON.stringify({ msg: 'stream times', times })}\n`);
});
