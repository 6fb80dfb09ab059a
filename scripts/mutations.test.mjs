/** The edits of `npm run mutate` match the code, and cover the safety promises. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { mutate, mutations } from './mutations.mjs';
import { sourceFiles } from './test-files.mjs';

test('an edit is refused if its text is missing or ambiguous', () => {
  const mutation = { rule: 'P1.1', name: 'any', file: 'package.json', to: '' };
  assert.throws(() => mutate({ ...mutation, from: 'no such text' }), /occurs 0 times/);
  assert.throws(() => mutate({ ...mutation, from: '"' }), /occurs \d\d+ times/);
});

test('each edit matches its source, and its test files exist', () => {
  const problems = new Set();
  for (const mutation of mutations) {
    try {
      mutate(mutation);
    } catch (error) {
      problems.add(error.message);
    }
    for (const path of mutation.tests)
      if (!existsSync(path)) problems.add(`the edits of ${mutation.file} name the missing ${path}`);
  }
  assert.deepEqual([...problems], []);
});

// P9.5 is left out, because an incomplete description of the routes changes no answer.
const isSafety = (rule) =>
  /^P(1|2|7|8|9|10|11|12)\.|^P(4\.3|5\.3|5\.5)$/.test(rule) && rule !== 'P9.5';

test('each rule stands in one place, each safety rule has edits, and each edit names a rule', () => {
  const rules = readFileSync('docs/SPEC.md', 'utf8').match(/(?<=^- )[PK][\d.]+(?=:)/gm);
  for (const file of sourceFiles().filter((path) => path.endsWith('.ts')))
    rules.push(...(readFileSync(file, 'utf8').match(/(?<=Rule )[PK][\d.]+(?=:)/g) ?? []));
  assert.deepEqual([...new Set(rules)], rules);
  const covered = new Set(mutations.map(({ rule }) => rule));
  const withoutEdits = rules.filter((rule) => isSafety(rule) && !covered.has(rule));
  const unknown = [...covered].filter((rule) => !rules.includes(rule));
  assert.deepEqual({ withoutEdits, unknown }, { withoutEdits: [], unknown: [] });
});
