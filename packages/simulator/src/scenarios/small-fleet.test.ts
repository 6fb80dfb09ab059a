/**
 * Plays two scenarios with a fleet that is small enough for a fast test. `npm run mutate` breaks
 * the engine under them, to show that the scenarios provoke the faults that the checks look for.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { play, verdictOf } from '../run.ts';
import { Stage } from '../stage.ts';
import { playPartition } from './partitions.ts';

/** Enough nodes for each of those faults to show. */
const nodes = 24;

test(`P2: P4: crash-third holds with ${nodes} nodes`, () => {
  const outcome = play({ scenario: 'crash-third', nodes, seed: 1 });
  assert.ok(outcome.broken === undefined, verdictOf(outcome));
});

test(`P2: P4: a partition of two minutes heals with ${nodes} nodes`, () => {
  // The stage throws if a promise is broken.
  const stage = new Stage({ nodes, seed: 1 });
  stage.form();
  playPartition(stage, 120_000);
  stage.finish();
});
