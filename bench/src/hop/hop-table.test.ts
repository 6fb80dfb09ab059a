import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { markdownTable } from '../figures.ts';
import { hopCostsIn, hopTable } from './hop-table.ts';

function pageWith(oneCopy: string, manyCopies: string): string {
  const table = markdownTable([
    ['', 'bare relay', 'with a signature check', hopTable.oneCopy, hopTable.manyCopies],
    ['a change, from read to write', '1 µs', '2 µs', '3 µs', '4 µs'],
    [hopTable.change, '400 µs', '800 µs', oneCopy, manyCopies],
  ]);
  return `<!-- table hop: hop -->\n\n${table}\n\n<!-- end of what was measured -->\n`;
}

test('the cost of a change is split into receiving it and sending one copy', () => {
  assert.deepEqual(hopCostsIn(pageWith('1,000 µs', '1,750 µs')), { receiveMs: 0.75, sendMs: 0.25 });
});

test('a missing table is rejected, and so is one in which copies cost nothing', () => {
  for (const page of ['', pageWith('–', '–'), pageWith('900 µs', '800 µs')])
    assert.throws(() => hopCostsIn(page), /page hop/);
});

test('bench/README.md has the costs that the projection needs', async () => {
  const page = await readFile(new URL('../../README.md', import.meta.url), 'utf8');
  assert.doesNotThrow(() => hopCostsIn(page));
});
