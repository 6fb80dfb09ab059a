import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createElector } from 'herald';
import { createClient } from 'herald/client';
import { GenericContainer, Wait } from 'testcontainers';

const image = process.env.ETCD_IMAGE ?? 'gcr.io/etcd-development/etcd:v3.6.18';
const url = 'http://0.0.0.0:2379';

test('the standby takes over', async (t) => {
  const container = await new GenericContainer(image)
    .withCommand(['etcd', '--listen-client-urls', url, '--advertise-client-urls', url])
    .withExposedPorts(2379)
    .withWaitStrategy(Wait.forLogMessage('ready to serve client requests'))
    .start();
  const etcd = `http://127.0.0.1:${container.getMappedPort(2379)}`;
  const options = { etcd, listen: '127.0.0.1:0', insecure: true };
  const a = await createElector({ ...options, elections: { payments: '127.0.0.1:8081' } });
  const b = await createElector({ ...options, elections: { payments: '127.0.0.1:8082' } });
  const client = createClient({ seeds: [b.address], election: 'payments', insecure: true });
  t.after(() => Promise.all([client.close(), a.close(), b.close()]).then(() => container.stop()));

  const first = await client.getLeader({ timeoutMs: 30_000 });
  assert.equal(first.address, '127.0.0.1:8081');
  await a.close();
  const later = { lineage: first.version.lineage, epoch: first.epoch + 1n };
  const next = await client.getLeader({ minEpoch: later, timeoutMs: 30_000 });
  assert.equal(next.address, '127.0.0.1:8082');
});
