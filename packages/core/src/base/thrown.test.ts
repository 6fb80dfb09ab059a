import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inOneLine } from './thrown.ts';

test('a text in one line keeps the white space that has no line break', () => {
  assert.equal(inOneLine('a \r\n\n\tb  c\n'), 'a b  c ');
  // In quadratic time, this would take hours.
  const spaces = ' '.repeat(5_000_000);
  assert.ok(inOneLine(spaces) === spaces);
});
