import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cellOf, hasTrouble } from './outcomes.ts';

test('each leader counts once, and a loss stays one even if it leads again', () => {
  const first = [
    'a 3 0 leads',
    'a 3 1 leads',
    'a 3 0 late',
    'a 3 0 lost (its deadline passed)',
    'a 3 0 leads',
    'a 3 1 late',
  ];
  const second = ['a 3 0 leads', 'a 3 1 leads', 'a 3 1 revoked', 'a 30 2 lost', 'b 3 0 lost'];
  assert.equal(cellOf([first, second], 'a', 3), '1 of 4, 1 late, 1 revoked');
  assert.equal(cellOf([first, second], 'a', 5), '–');
});

test('a lease has trouble only if one of its own leaders has ended or was late', () => {
  const trials = [['a 5 0 leads', 'a 10 1 leads'], ['b 10 1 late']];
  assert.equal(hasTrouble(trials, 5), false);
  assert.equal(hasTrouble(trials, 10), true);
});
