import { createElector } from 'herald';
import { createClient } from 'herald/client';
import { startTestEtcd } from 'herald/testing';
import { expect, test } from 'vitest';

test('the standby takes over', async (t) => {
  const etcd = await startTestEtcd();
  const options = { etcd: etcd.endpoint, listen: '127.0.0.1:0', insecure: true };
  const a = await createElector({ ...options, elections: { payments: '127.0.0.1:8081' } });
  const b = await createElector({ ...options, elections: { payments: '127.0.0.1:8082' } });
  const client = createClient({ seeds: [b.address], election: 'payments', insecure: true });
  t.onTestFinished(() => Promise.all([client.close(), a.close(), b.close()]).then(etcd.close));

  const first = await client.getLeader({ timeoutMs: 30_000 });
  expect(first.address).toBe('127.0.0.1:8081');
  await a.close();
  const later = { lineage: first.version.lineage, epoch: first.epoch + 1n };
  const next = await client.getLeader({ minEpoch: later, timeoutMs: 30_000 });
  expect(next.address).toBe('127.0.0.1:8082');
}, 60_000);
