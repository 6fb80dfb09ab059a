import assert from 'node:assert/strict';
import { test } from 'node:test';
import { play, verdictOf } from '../run.ts';

const run = { scenario: 'overload', nodes: 16, seed: 1 } as const;

test('P14: a fleet at half of its capacity returns to its resting load after each stall', () => {
  const outcome = play(run);
  assert.ok(outcome.broken === undefined, verdictOf(outcome));
});

test('P14: so does a fleet in which many electors renew records at once', () => {
  const outcome = play({ ...run, scenario: 'overload-services', nodes: 4 });
  assert.ok(outcome.broken === undefined, verdictOf(outcome));
});

test('P14: the scenario notices members that give up on a slow neighbour too soon', () => {
  assert.match(verdictOf(play(run, { tuning: { silenceMs: 5000 } })), /^broken .* P14: /);
});

test("the check of renewals excuses a link's first record after an overload", () => {
  // In this run, a link that was measured during the overload delivers its next record much later.
  assert.ifError(play({ ...run, seed: 83 }).broken);
});

test('the check of renewals excuses a member whose timer has waited behind one long task', () => {
  assert.ifError(play({ ...run, seed: 251 }).broken);
});
