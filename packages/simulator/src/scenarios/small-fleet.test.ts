/**
 * Plays four scenarios with a fleet that is small enough for a fast test. `npm run mutate` breaks
 * the engine under them, to show that the scenarios provoke the faults that the checks look for.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { play, verdictOf } from '../run.ts';

/** Enough nodes for each of those faults to show. */
const nodes = 24;

for (const scenario of ['crash-third', 'partition', 'zones', 'pauses'] as const) {
  test(`P2: P4: ${scenario} holds with ${nodes} nodes`, () => {
    const outcome = play({ scenario, nodes, seed: 1 });
    assert.ok(outcome.broken === undefined, verdictOf(outcome));
  });
}
