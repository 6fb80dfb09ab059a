/** The edits of `npm run mutate` still match the code. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { mutate, mutations } from './mutations.mjs';

test('the text of each edit occurs once in its file, and its tests are fast ones that exist', () => {
  for (const mutation of mutations) {
    mutate(mutation);
    for (const path of mutation.tests)
      assert.ok(existsSync(path) && !path.includes('.slow.'), path);
  }
});

test('an edit is refused if its text is missing or ambiguous', () => {
  const mutation = { rule: 'P1.1', name: 'any', file: 'package.json', to: '' };
  assert.throws(() => mutate({ ...mutation, from: 'no such text' }), /occurs 0 times/);
  assert.throws(() => mutate({ ...mutation, from: '"' }), /occurs \d\d+ times/);
});

test('each safety rule of the elector, of batches, of overload and of repeated calls has an edit', () => {
  const spec = readFileSync('docs/SPEC.md', 'utf8');
  const rules = spec.match(
    /(?<=^- \*\*)P(?:(?:1|8|11|12)\.\d+|2\.4|3\.[56]|4\.3|5\.[4-7]|7\.[28]|13\.[1-6]|14\.[1-3])(?=\*\*)/gm,
  );
  assert.deepEqual(new Set(mutations.map(({ rule }) => rule)), new Set(rules));
});
