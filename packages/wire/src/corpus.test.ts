/**
 * Tests the corpus in `corpus/`, which `scripts/wire-corpus.mjs` generates. It has every kind of
 * frame in valid, truncated and mutated form, and some hand-written cases. Each file, and each
 * fuzzed combination of two files, must decode to a frame or a WireError.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import type { Frame } from '@herald/core';
import { fc } from '@herald/testbed/properties';
import { WireError } from './base/errors.ts';
import { decodeFrame } from './messages/gossip-messages.ts';
import { decodeMessage, encodeMessage } from './link/link-messages.ts';

const folder = new URL('../corpus/', import.meta.url);
const corpus = readdirSync(folder).map((name) => ({
  name,
  bytes: Buffer.from(readFileSync(new URL(name, folder), 'utf8').replaceAll('\n', ''), 'hex'),
}));

/** A record of all kinds, so that the compiler reports a new kind that is missing here. */
const kinds: Readonly<Record<Frame['kind'], true>> = {
  hello: true,
  welcome: true,
  refuse: true,
  push: true,
  prune: true,
  graft: true,
  round: true,
  'round-reply': true,
  digest: true,
  want: true,
  members: true,
  'member-hashes': true,
  'probe-request': true,
  'probe-reply': true,
  'census-request': true,
  'census-reply': true,
};

/**
 * The bytes must decode to a frame that survives a round trip, or to a WireError. Decoding for a
 * link must never throw.
 */
function decodesOrRefuses(bytes: Buffer): 'frame' | 'refused' {
  const message = decodeMessage(bytes);
  if (message.kind === 'malformed') {
    assert.ok(message.error instanceof WireError);
    return 'refused';
  }
  if (message.kind !== 'unknown') {
    assert.deepEqual(decodeMessage(encodeMessage(message)), message);
  }
  return 'frame';
}

describe('the corpus of the wire', () => {
  it('has every kind of frame', () => {
    const whole = corpus.filter(({ name }) => name.endsWith('.valid.hex'));
    assert.deepEqual(
      whole.map(({ bytes }) => decodeFrame(bytes).kind).sort(),
      Object.keys(kinds).sort(),
    );
  });

  for (const { name, bytes } of corpus) {
    it(`${name} decodes to a frame or is rejected`, () => {
      const outcome = decodesOrRefuses(bytes);
      if (name.endsWith('.valid.hex')) assert.equal(outcome, 'frame');
    });
  }

  it('any combination of two files decodes to a frame or is rejected', () => {
    const file = fc.constantFrom(...corpus).map(({ bytes }) => bytes);
    const share = fc.double({ min: 0, max: 1, noNaN: true });
    fc.assert(
      fc.property(file, file, share, share, (a, b, cutA, cutB) => {
        const head = a.subarray(0, Math.floor(a.length * cutA));
        decodesOrRefuses(Buffer.concat([head, b.subarray(Math.floor(b.length * cutB))]));
      }),
      { numRuns: 2_000 },
    );
  });
});
