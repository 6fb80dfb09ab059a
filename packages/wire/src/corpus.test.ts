/**
 * `corpus.json` has a valid message of every kind, and handwritten bytes that no encoder produces.
 * For a new kind, add the result of `encodeMessage` in hexadecimal. `fuzz.test.ts` damages messages.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { WireError } from './base/errors.ts';
import { decodeMessage, encodeMessage, type SentMessage } from './link/link-messages.ts';

const { handwritten, valid } = JSON.parse(
  readFileSync(new URL('../corpus.json', import.meta.url), 'utf8'),
) as Record<'handwritten' | 'valid', Record<string, string>>;
const corpus = Object.entries({ ...valid, ...handwritten }).map(([name, hex]) => ({
  name,
  bytes: Buffer.from(hex, 'hex'),
}));

/** A record of all kinds, so that the compiler reports a new kind that is missing here. */
const kinds: Readonly<Record<SentMessage['kind'], true>> = {
  hello: true,
  welcome: true,
  refuse: true,
  push: true,
  pushes: true,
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
    const whole = corpus.filter(({ name }) => name in valid);
    assert.deepEqual(
      whole.map(({ bytes }) => decodeMessage(bytes).kind).sort(),
      Object.keys(kinds).sort(),
    );
  });

  for (const { name, bytes } of corpus) {
    it(`${name} decodes to a frame or is rejected`, () => {
      const outcome = decodesOrRefuses(bytes);
      if (name in valid) assert.equal(outcome, 'frame');
    });
  }

  it('any combination of two cases decodes to a frame or is rejected', async () => {
    const sample = fc.constantFrom(...corpus).map(({ bytes }) => bytes);
    const share = fc.double({ min: 0, max: 1, noNaN: true });
    await fc.assert(
      fc.property(sample, sample, share, share, (a, b, cutA, cutB) => {
        const head = a.subarray(0, Math.floor(a.length * cutA));
        decodesOrRefuses(Buffer.concat([head, b.subarray(Math.floor(b.length * cutB))]));
      }),
      { numRuns: 2_000 },
    );
  });
});
