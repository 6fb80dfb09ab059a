/** Fixed seeds of `npm run sim -- --scenario clients`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../test-support/simulate.ts';

test('P2, P4.4, P5, P13: a real client keeps its promises in 30 seeds', async () => {
  assert.match(await simulate('--seeds', '30'), /\n30 runs, 0 broken\n$/);
});

test('P13.2: a watch leaves an elector that the latest sample of members omits', async () => {
  assert.match(await simulate('--seed', '90418045'), /\nheld: /);
});

test('the same seed gives the same run', async () => {
  const story = async () => (await simulate('--seed', '2')).replace(/[\d.]+ s of CPU/, '');
  const first = await story();
  assert.match(first, /lookup at/);
  assert.equal(await story(), first);
});
