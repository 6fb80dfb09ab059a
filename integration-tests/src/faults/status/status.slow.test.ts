/**
 * `herald status` names the cause of every fault that lasts. To add a fault, add a row to one of the lists, or a list.
 *
 * Rule K5: `herald status` names the cause of each lasting fault that the fault tests inject.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Cluster } from '../../test-support/cluster.ts';
import { faultRows } from '../fault-rows.ts';
import { through, untilReported, untilWell } from './lasting-fault.ts';
import type { LastingFault } from './lasting-fault.ts';
import { matrixFaults, passingFaults } from './matrix-faults.ts';
import { setupFaults } from './setup-faults.ts';

const faults: readonly LastingFault[] = [...setupFaults, ...matrixFaults];

it('each row of the fault matrix is tried here, or has a reason why it is not', () => {
  const covered = [...matrixFaults.map(({ id }) => id), ...Object.values(passingFaults).flat()];
  assert.deepEqual(covered.toSorted(), faultRows.map(({ id }) => id).toSorted());
});

describe('herald status names the cause', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ electors: 2, nodes: 3, kind: 'small-etcd' });
  });
  after(() => cluster[Symbol.asyncDispose]());

  for (const { cause, fault, make } of faults) {
    it(fault, async () => {
      const steps: (() => PromiseLike<unknown>)[] = [];
      await untilWell(through(cluster));
      try {
        const target = await make({ cluster, undo: (step) => steps.unshift(step) });
        await untilReported(target ?? through(cluster), cause);
      } finally {
        for (const step of steps) await step();
        await cluster.heal();
      }
    });
  }
});
