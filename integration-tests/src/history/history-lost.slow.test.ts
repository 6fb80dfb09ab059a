/**
 * P2, P2.4: etcd comes back empty. Electors refuse to lead until one command raises the lineage, and no elector, node
 * or client ever returns to an older version. Other kinds of lost history are tested in
 * `services/elector/src/lineage/`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runHerald, startEtcd } from '@herald/testbed';
import { Cluster } from '../test-support/cluster.ts';

test('P2: after etcd was replaced, electors refuse to lead until one command raises the lineage', async () => {
  await using cluster = await Cluster.start({ nodes: 3 });
  await using empty = await startEtcd();
  await cluster.stepDown();
  const before = await cluster.settled();
  const other = Number(new URL(empty.endpoints[0] ?? '').port);
  for (const endpoint of cluster.etcd.endpoints)
    cluster.network.detour(Number(new URL(endpoint).port), other);

  await cluster.until('all electors to refuse', async () => {
    const all = await Promise.all(cluster.electorIds.map((id) => cluster.status(id)));
    return all.every((status) => status?.state === 'refusing');
  });
  assert.deepEqual(cluster.leading(), []);
  const [id = ''] = cluster.electorIds;
  const elector = cluster.elector(id).address;
  const trouble = (await cluster.status(id))?.trouble ?? '';
  assert.ok(trouble.includes(`herald lineage raise --elector ${elector} --`), trouble);
  for (const each of cluster.nodeIds) {
    const { epoch } = cluster.node(each).lastAnswer?.record?.version ?? {};
    assert.ok(epoch !== undefined && epoch >= before.epoch, 'what was known is still known');
  }

  const [node = ''] = cluster.seeds;
  const raise = ['lineage', 'raise', '--elector', elector, '--join', node, '--yes'];
  const { exit, stdout, stderr } = await runHerald(
    [...raise, '--keys', cluster.keysOf('operator')],
    { HERALD_INSECURE: '' },
  );
  assert.equal(exit, 0, stderr);
  assert.match(stdout, /raised to lineage \d{8}/);
  assert.ok((await cluster.settled()).lineage > before.lineage);
  await cluster.stepDown();
  await cluster.settled();
  assert.deepEqual(cluster.witness.broken(cluster.leaderships()), []);
});
