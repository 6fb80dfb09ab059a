/** `herald init --new-only`, as the chart's Job runs it beside electors. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runHerald, startEtcd, startHerald, takeFreePorts } from '@herald/testbed';

test('P2.9: an installer founds a new cluster, but not one whose electors have had another etcd', async () => {
  await using etcd = await startEtcd();
  const [address, absent] = (await takeFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const env = { HERALD_ETCD: etcd.endpoint, HERALD_JOIN: `${absent},${address}` };
  const init = () => runHerald(['init', '--new-only'], env);
  assert.match((await init()).stdout, /is initialised/, 'no elector runs yet');

  const words = ['elector', '--election', 'payments', '--listen', address!, '--check', 'off'];
  await using elector = startHerald(words, { HERALD_ETCD: etcd.endpoint });
  await elector.logged('leadership started');
  assert.match((await init()).stdout, /exists already/);

  // An elector writes nothing into an etcd with another cluster id, so only it knows of the loss.
  await etcd.wipe('another');
  const { exit, stderr } = await init();
  assert.equal(exit, 1);
  assert.match(stderr, /knows this cluster from before.*herald lineage raise/);
  assert.deepEqual(await etcd.keys('herald/'), []);
});
