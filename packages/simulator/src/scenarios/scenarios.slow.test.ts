/**
 * Plays every scenario from a fixed set of seeds, which together cover all faults. A failure prints
 * the command that replays it. Also shows that the checks fail when a rule is broken.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import type { BrokenRule } from '@herald/core';

import { BrokenPromise } from '../checks/broken-promise.ts';
import type { PromiseCode } from '../checks/broken-promise.ts';
import { play, verdictOf } from '../run.ts';
import { scenarioNames } from './index.ts';
import type { ScenarioName } from './index.ts';

const nodes = 50;
/** Enough nodes for each broken rule to show. */
const nodesOfBroken = 24;
const randomSeeds = [1, 2, 3, 4, 5, 6];

const runs = scenarioNames.flatMap((scenario) =>
  (scenario === 'random' ? randomSeeds : [1]).map((seed) => ({ scenario, seed })),
);

describe('scenarios', () => {
  for (const { scenario, seed } of runs) {
    it(`P2: P3: ${scenario} holds (seed ${seed})`, () => {
      const outcome = play({ scenario, nodes, seed });
      assert.ok(outcome.broken === undefined, verdictOf(outcome));
    });
  }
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

describe('the checks', () => {
  const breaks: readonly {
    readonly rule: BrokenRule;
    readonly scenario: ScenarioName;
    readonly code: PromiseCode;
  }[] = [
    { rule: 'accept-older', scenario: 'crash-third', code: 'P2' },
    { rule: 'revive-left', scenario: 'partition', code: 'P2' },
    { rule: 'never-refute', scenario: 'zones', code: 'DISAGREE' },
    { rule: 'ignore-delay', scenario: 'pauses', code: 'P4' },
  ];
  for (const { rule, scenario, code } of breaks) {
    it(`notice ${rule}, and print the line that replays it`, () => {
      const run = { scenario, nodes: nodesOfBroken, seed: 1 };
      const intact = play(run);
      assert.ok(intact.broken === undefined, verdictOf(intact));
      const outcome = play(run, { tuning: { brokenRule: rule } });
      assert.ok(outcome.broken instanceof BrokenPromise, verdictOf(outcome));
      assert.equal(outcome.broken.code, code);
      assert.match(
        verdictOf(outcome),
        new RegExp(`--nodes ${nodesOfBroken} --seed 1 --scenario ${scenario}`),
      );
    });
  }
});
