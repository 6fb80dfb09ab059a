import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { markdownTables } from '../figures.ts';
import { systemNames } from './systems.ts';
import { rivalsTable } from './table.ts';

/** The head of each table in a text, and the names of its rows. */
function outline(text: string) {
  return (text.match(/(?:^\|.*\n?)+/gm) ?? []).map((table) => {
    const lines = table.trim().split('\n');
    const [head, , ...rows] = lines.map((line) => line.split('|').map((cell) => cell.trim()));
    return { head, names: rows.map(([, name]) => name) };
  });
}

test('the rivals are written as three tables, with the heads and rows of docs/BENCHMARKS.md', async () => {
  const page = await readFile(new URL('../../../docs/BENCHMARKS.md', import.meta.url), 'utf8');
  const [printed = ''] = /<!-- table rivals: [^]*?<!-- end/.exec(page) ?? [];
  const written = outline(markdownTables(rivalsTable(systemNames, [], 5)));
  assert.equal(written.length, 3);
  assert.deepEqual(outline(printed), written);
});
