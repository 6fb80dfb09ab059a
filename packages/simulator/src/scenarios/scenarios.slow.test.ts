/**
 * Plays every scenario from a fixed set of seeds, which together cover all faults. A failure prints
 * the command that replays it. Only `churn` is left to `long-churn.slow.test.ts`.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { play, verdictOf } from '../run.ts';
import { scenarioNames } from './index.ts';

const nodes = 50;
const randomSeeds = [1, 2, 3, 4, 5, 6];

const runs = scenarioNames
  .filter((name) => name !== 'churn')
  .flatMap((scenario) =>
    (scenario === 'random' ? randomSeeds : [1]).map((seed) => ({ scenario, seed })),
  );

describe('scenarios', () => {
  for (const { scenario, seed } of runs) {
    it(`P2: P3: ${scenario} holds (seed ${seed})`, () => {
      const outcome = play({ scenario, nodes, seed });
      assert.ok(outcome.broken === undefined, verdictOf(outcome));
    });
  }

  it('P3: a fleet that starts formed recovers from the loss of a rack', () => {
    const outcome = play({ scenario: 'rack', nodes: 200, seed: 1, formed: true });
    assert.ok(outcome.broken === undefined, verdictOf(outcome));
  });
});

describe('scenarios beside twelve more services, whose renewals are gathered', () => {
  const names = [
    'calm',
    'pauses',
    'partition',
    'zones',
    'crash-third',
    'power-loss-third',
    'liars',
    'leader-dies',
  ] as const;
  const plans = [
    ...names.map((scenario, index) => ({ scenario, seed: index })),
    ...randomSeeds.map((seed) => ({ scenario: 'random', seed }) as const),
  ];
  for (const { scenario, seed } of plans) {
    it(`P3.5: P4: P7: ${scenario} holds (seed ${seed})`, () => {
      const outcome = play({ scenario, nodes: 20, seed, services: 12 });
      assert.ok(outcome.broken === undefined, verdictOf(outcome));
    });
  }
});
