/** One seed of `npm run sim -- --scenario electors`. A failure names the command that repeats it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from './simulate.ts';

test('P1, P2, P4, P6, P11, P12, P15: a run with random faults and crontabs breaks no rule', async () => {
  assert.match(await simulate('electors', '--seed', '3'), /^held: every check after every step/m);
});
