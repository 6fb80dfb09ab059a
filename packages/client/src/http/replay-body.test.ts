import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplayBody } from './replay-body.ts';

test('a buffered chunk does not retain a larger ArrayBuffer', async () => {
  const source = new ReadableStream<Uint8Array>({
    pull: (stream) => stream.enqueue(Buffer.from('a small chunk')),
  });
  const { value } = await new ReplayBody(source).open().getReader().read();
  assert.equal(new TextDecoder().decode(value), 'a small chunk');
  assert.equal(value?.buffer.byteLength, value?.byteLength);
});
