import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startLab } from '@herald/lab';
import { patienceMs } from '@herald/testbed';
import { Floor, treeOf } from './floor.ts';

test('bare relays in the tree of a fleet carry each message to all nodes', async ({ signal }) => {
  const limits = { timeoutMs: patienceMs, signal };
  await using lab = await startLab({ nodes: 6, nodesPerProcess: 3, electors: 1, signal });
  await using floor = new Floor(await treeOf(lab, limits));
  await floor.link(lab.keys, signal);
  for (const message of ['first', 'second']) {
    const spread = await floor.spread(10, limits);
    assert.ok(spread !== undefined && spread.p50Ms > 0, message);
  }
});
