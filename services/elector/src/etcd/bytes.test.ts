import assert from 'node:assert/strict';
import { test } from 'node:test';
import { anyCharacter, fc } from '@herald/testbed/properties';
import { fromBytes, readable, toBytes } from './bytes.ts';

test('any bytes survive a round trip through a string', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), fc.string({ unit: anyCharacter }), (some, text) => {
      const bytes = Buffer.concat([Buffer.from(text), some]);
      assert.deepEqual(toBytes(fromBytes(bytes)), bytes);
      assert.equal(fromBytes(Buffer.from(text)), text);
    }),
  );
});

test('bytes that are not text are shown in hexadecimal', () => {
  assert.equal(readable(fromBytes(Buffer.from([0x61, 0x2f, 0xff]))), 'a/\\xff');
  assert.equal(readable('é💀'), 'é💀');
});
