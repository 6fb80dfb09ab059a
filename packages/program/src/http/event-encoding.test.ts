import assert from 'node:assert/strict';
import { test } from 'node:test';
import { constants, gunzipSync } from 'node:zlib';
import { acceptsGzip, Chunk, gzip } from './event-encoding.ts';

test('readers that share compressed events each get a valid gzip, which is readable after every event', () => {
  const chunks = ['first\n\n', 'ü'.repeat(100_000), ':\n\n'].map((text) => new Chunk(text));
  for (const own of [chunks, chunks.slice(1)]) {
    const encoding = gzip();
    const sent = Buffer.concat([encoding.start, ...own.map((chunk) => encoding.bytesOf(chunk))]);
    const plain = Buffer.concat(own.map((chunk) => chunk.plain));
    assert.deepEqual(gunzipSync(sent, { finishFlush: constants.Z_SYNC_FLUSH }), plain);
    assert.deepEqual(gunzipSync(Buffer.concat([sent, encoding.end()])), plain);
    assert.ok(sent.length < plain.length / 5);
  }
});

test('only a reader that asks for gzip gets it', () => {
  for (const header of ['gzip', 'br, GZIP, zstd', 'gzip;q=0.5, br']) assert.ok(acceptsGzip(header));
  for (const header of [undefined, 'identity', 'gzip;q=0', 'gzip; q=0.0', 'x-gzip2'])
    assert.ok(!acceptsGzip(header), header);
});
