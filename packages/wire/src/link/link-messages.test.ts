import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits, parseElectionName, parseNodeId, type PushFrame } from '@herald/core';
import { decodeMessage, encodeMessage } from './link-messages.ts';
import { encodeRecord } from '../messages/record-messages.ts';

function push(election: string): PushFrame {
  const sealed = encodeRecord({
    kind: 'vacancy',
    election: parseElectionName(election),
    issuer: parseNodeId('a'),
    version: { lineage: 0, epoch: 7n, sequence: 0n, renewal: 1 },
  });
  return { kind: 'push', mode: 'eager', sealed, ageMs: 1.5, hops: 2, sentAtMs: 5 };
}

test('pushes that share a message arrive as they were sent, in their order', () => {
  const pushes = ['b', 'a', 'c'].map(push);
  assert.deepEqual(decodeMessage(encodeMessage({ kind: 'pushes', pushes })), {
    kind: 'pushes',
    pushes,
  });
});

test('one invalid push makes the whole message malformed, and the error names the rule', () => {
  const bytes = encodeMessage({ kind: 'pushes', pushes: [push('a'), push('bad')] });
  bytes.write('b\n', bytes.indexOf('bad'));
  const message = decodeMessage(bytes);
  assert.ok(message.kind === 'malformed');
  assert.match(message.error.message, /^pushes\.record\./);
});

test('a message has the same size limit as a frame', () => {
  const pushes = Array.from({ length: 5_000 }, (_, index) => push(`election-${index}`));
  assert.throws(() => encodeMessage({ kind: 'pushes', pushes }), {
    code: 'LIMIT_EXCEEDED',
    message: new RegExp(`${limits.frameBytesMax}`),
  });
});

/** A field with a length below 128, as protobuf encodes it. */
function nested(number: number, ...parts: Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(8 * number + 2, content.length), content]);
}

test('a push may leave out fields that are zero or empty, but not its mode', () => {
  const expected = { ...push('a'), ageMs: 0, hops: 0, sentAtMs: 0 };
  const record = nested(2, nested(1, nested(1, expected.sealed.bytes)));
  const withMode = (mode: number) => decodeMessage(nested(4, Buffer.of(8, mode), record));
  assert.deepEqual(withMode(1), expected);
  assert.deepEqual(withMode(2), { ...expected, mode: 'lazy' });
  assert.deepEqual(withMode(3), { ...expected, mode: 'repair' });
  for (const message of [decodeMessage(nested(4, record)), withMode(0), withMode(4)]) {
    assert.ok(message.kind === 'malformed');
    assert.match(message.error.message, /^push\.mode/);
  }
});
