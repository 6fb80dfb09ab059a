/** More fixed seeds of `npm run sim -- --scenario electors`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from './simulate.ts';

test('P1, P2, P4, P6, P11, P12, P15: 30 seeds of random faults break no rule', async () => {
  assert.match(await simulate('electors', '--seeds', '30'), /\n30 runs, 0 broken\n$/);
});

test('the same seed gives the same run', async () => {
  const story = async () =>
    (await simulate('electors', '--seed', '2')).replace(/[\d.]+ s of CPU/, '');
  const first = await story();
  assert.match(first, /FAULT/);
  assert.equal(await story(), first);
});

test('P1.15 to P1.19: 30 seeds with surviveOutageMs break no rule', async () => {
  assert.match(await simulate('outages', '--seeds', '30'), /\n30 runs, 0 broken\n$/);
});
