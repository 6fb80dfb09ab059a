/**
 * Regenerates the corpus of wire frames: `node scripts/wire-corpus.mjs`, after a build. For each kind of frame it
 * writes a valid one, a truncated one, and some with flipped bits. The files are hexadecimal, so that changes show in a
 * review, and their names describe their content.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import fc from 'fast-check';

import { encodeFrame } from '../packages/wire/dist/messages/gossip-messages.js';
import { frame } from '../packages/wire/dist/test-support/arbitraries.js';

const folder = join('packages', 'wire', 'corpus');
/** The same corpus each time, until the arbitraries change. */
const seed = 20;
const samples = 2_000;
const mutationsOfEach = 4;

const byKind = new Map();
for (const each of fc.sample(frame, { seed, numRuns: samples })) {
  const known = byKind.get(each.kind);
  // The longest frame of each kind that is still readable is chosen, because it has the most fields to corrupt.
  const bytes = encodeFrame(each);
  const isReadable = bytes.length <= 400 || each.kind === 'member-hashes';
  if (isReadable && bytes.length > (known?.length ?? -1)) byKind.set(each.kind, bytes);
}

mkdirSync(folder, { recursive: true });
for (const name of readdirSync(folder)) rmSync(join(folder, name));
for (const [kind, bytes] of [...byKind].sort()) {
  write(`${kind}.valid`, bytes);
  write(`${kind}.truncated`, bytes.subarray(0, Math.max(1, Math.floor(bytes.length * 0.6))));
  for (let index = 0; index < mutationsOfEach; index++)
    write(`${kind}.mutated-${index}`, mutated(bytes, index));
}
for (const [name, hex] of Object.entries(byHand()))
  write(`by-hand.${name}`, Buffer.from(hex, 'hex'));

function write(name, bytes) {
  const lines = Buffer.from(bytes)
    .toString('hex')
    .match(/.{1,96}/g) ?? [''];
  writeFileSync(join(folder, `${name}.hex`), `${lines.join('\n')}\n`);
}

/** Flips bits at regular intervals, with another offset for each index. */
function mutated(bytes, index) {
  const result = Buffer.from(bytes);
  for (let at = index + 1; at < result.length; at += 7 + 5 * index)
    result[at] ^= 1 << ((at + index) % 8);
  return result;
}

/** Frames that a generator of valid frames would never produce. */
function byHand() {
  return {
    empty: '',
    'varint-without-end': '08ffffffffffffffffffff',
    'length-beyond-the-end': '0affffffff07',
    'nested-without-end': '0a050a030a010a',
    'field-zero': '0000',
    'group-that-is-not-closed': '0b0b0b0b',
    'unknown-field': '9a060178',
    'two-kinds-at-once': '0a0022002a00',
  };
}
