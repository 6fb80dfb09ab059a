/**
 * The fault matrix (docs/RELIABILITY.md): applies one fault after another to real processes, and checks each with the
 * same witness. An observer judges what `herald status` reports of each cause (`../observer/`).
 *
 * All rows of the fault matrix share one cluster and one witness. A test with a cluster of its own checks only what its
 * author thought of.
 *
 * Faults use proxies and a replaced `Date`. `tc netem` needs privileges, and libfaketime is on few machines.
 *
 * The file needs the machine to itself. Its cluster is under a steady load of more than a slow core, with leases of 2
 * s, and all its traffic passes through this process.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { clusterKinds, type Cluster, type ClusterKind } from '../test-support/cluster.ts';
import { runRow } from './fault-row.ts';
import { faultRows } from './fault-rows.ts';
import { makeRows } from './make-rows.ts';
import { deploymentRow } from './rows/deployment.ts';

const titles: Readonly<Record<ClusterKind, string>> = {
  usual: '',
  'etcd-users': ', where etcd wants to know who calls',
  ipv6: ', where all is reached by IPv6 alone',
  'one-name': ', where members join by one name for all of them',
  'small-etcd': ', where etcd has little space',
  'survive-outage': ', where a leader may lead through an outage of etcd',
};
/** `day/` checks deployments with the packed packages, so only `npm run reliability` runs that row. */
const testedRows = faultRows.filter((row) => row !== deploymentRow);

for (const kind of clusterKinds) {
  const rows = testedRows.filter(({ on = 'usual' }) => on === kind);
  const more = kind === 'usual' ? checkWitness : undefined;
  // The rows of the other kinds do nothing to nodes.
  const nodes = kind === 'usual' || kind === 'one-name' ? 6 : 3;
  makeRows(`P1, P2, P5, P6, P8: the fault matrix${titles[kind]}`, rows, { kind, nodes }, more);
}

function checkWitness(cluster: () => Cluster): void {
  /** The work is long, so that a write is in progress when the leader is paused. If none is, the test tries again. */
  const unfenced = { isFenced: false, workMs: 500 };
  const attemptsMax = 10;
  const leaderFrozen = faultRows.find(({ id }) => id === 'leader-frozen')!;

  it('P8: without the fence a paused leader writes late, and the witness detects it', async () => {
    for (let attempt = 1; attempt <= attemptsMax; attempt++) {
      for (const id of cluster().electorIds)
        await cluster().elector(id).call('changeService', unfenced);
      const { writesOvertaken, broken } = await runRow(leaderFrozen, cluster());
      if (writesOvertaken === 0) continue;
      assert.equal(broken.length, writesOvertaken, 'and breaks nothing else');
      return;
    }
    assert.fail('no late write was let in');
  });
}
