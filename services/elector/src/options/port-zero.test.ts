import assert from 'node:assert/strict';
import { test } from 'node:test';
import { patienceMs, startEtcd } from '@herald/testbed';
import { createElector } from '../create-elector.ts';

test('electors on port 0 get different ids, and a restarted one gets its id back', async () => {
  await using etcd = await startEtcd();
  const options = {
    elections: ['payments'],
    etcd: { endpoints: etcd.endpoint, waitMs: patienceMs },
    listen: '127.0.0.1:0',
    insecure: true,
  };
  const starting = [createElector(options), createElector(options)] as const;
  await using first = await starting[0];
  await using second = await starting[1];
  assert.notEqual(first.id, second.id);

  await first.close();
  await assert.rejects(createElector({ ...options, signal: AbortSignal.abort() }));
  await using restarted = await createElector(options);
  assert.equal(restarted.id, first.id);
});
