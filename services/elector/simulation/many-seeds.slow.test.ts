/** The fixed seeds of `npm run sim -- --scenario electors` that only a release runs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from './simulate.ts';

test('P1, P2, P4, P6, P11, P12: 180 seeds of random faults break no rule', async () => {
  assert.match(
    await simulate('electors', '--seed', '31', '--seeds', '180'),
    /\n180 runs, 0 broken\n$/,
  );
});

test('P1.15 to P1.19: 120 seeds with surviveOutageMs break no rule', async () => {
  const output = await simulate('outages', '--seed', '31', '--seeds', '120');
  assert.match(output, /\n120 runs, 0 broken\n$/);
});
