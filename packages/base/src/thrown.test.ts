import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inOneLine } from './thrown.ts';

test('inOneLine replaces line breaks with a space and keeps other white space', () => {
  assert.equal(inOneLine('a \r\n\n\tb  c\n'), 'a b  c ');
  // A quadratic-time implementation would take hours on this input.
  const spaces = ' '.repeat(5_000_000);
  assert.ok(inOneLine(spaces) === spaces);
});
