/** The edits of `npm run mutate` still match the code, and cover the rules. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { mutate, mutations } from './mutations.mjs';
import { sourceFiles } from './test-files.mjs';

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

/** The rules that have no edit, and why. */
const exempt = {
  'P9.5': 'An incomplete description of the routes changes no answer.',
  K2: 'A form that is not accepted is refused at the start, and a missing warning changes no behaviour.',
  K5: 'Only a slow test can inject these faults, and a missing diagnosis changes nothing in the cluster.',
  K9: 'Its test builds the last release, which only a slow test can do.',
};

const sources = sourceFiles().filter((path) => path.endsWith('.ts'));

test('each rule has an edit or is exempt, and each edit names a rule', () => {
  const items = readFileSync('docs/SPEC.md', 'utf8').match(/^- .*/gm);
  // An item without a number stays as it is, so it is reported too.
  const rules = items.map((item) => /^- \*\*([PK][\d.]+)\*\*/.exec(item)?.[1] ?? item);
  // The rules that describe a mechanism stand beside their code.
  for (const file of sources)
    rules.push(...(readFileSync(file, 'utf8').match(/(?<=^ \* Rule )[PK][\d.]+(?=:)/gm) ?? []));
  const covered = [...new Set(mutations.map(({ rule }) => rule)), ...Object.keys(exempt)];
  assert.deepEqual(covered.toSorted(), rules.toSorted());
});
