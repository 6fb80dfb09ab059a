/** Registers rows of the fault matrix as tests that run one after another on one cluster. */
import { after, afterEach, before, describe, it } from 'node:test';
import { Cluster, type ClusterOptions } from '../test-support/cluster.ts';
import { assertPromisesHeld, runObservedRow, type FaultRow } from './fault-row.ts';

/** @param more further tests on the same cluster */
export function makeRows(
  title: string,
  rows: readonly FaultRow[],
  options: ClusterOptions = {},
  more: (cluster: () => Cluster) => void = () => undefined,
): void {
  describe(title, () => {
    let cluster: Cluster;

    before(async () => {
      cluster = await Cluster.start(options);
    });

    afterEach(async () => {
      // A fault that a failed test left behind must not fail the next test.
      await cluster.heal();
    });

    after(async () => {
      await cluster[Symbol.asyncDispose]();
    });

    for (const row of rows) {
      it(row.fault, async () => {
        assertPromisesHeld(await runObservedRow(row, cluster));
      });
    }
    more(() => cluster);
  });
}
