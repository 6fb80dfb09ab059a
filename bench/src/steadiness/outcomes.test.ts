import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cellOf } from './outcomes.ts';

test('each leader counts once, and a loss stays one even if it leads again', () => {
  const first = [
    'a 3 0 leads',
    'a 3 1 leads',
    'a 3 0 late',
    'a 3 0 lost',
    'a 3 0 leads',
    'a 3 1 late',
  ];
  const second = ['a 3 0 leads', 'a 3 1 leads', 'a 3 1 revoked', 'a 30 2 lost', 'b 3 0 lost'];
  assert.equal(cellOf([first, second], 'a', 3), '1 of 4, 1 late, 1 revoked');
  assert.equal(cellOf([first, second], 'a', 5), '–');
});
