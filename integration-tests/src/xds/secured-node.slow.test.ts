/** End to end: etcd, electors and a node with certificates, and a Python program that follows the leader by xDS. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { createElector } from '@herald/elector';
import { parseClusterName, parseNodeId } from '@herald/core';
import { writeClusterKeys } from '@herald/certs';
import {
  foundCluster,
  eventually,
  patienceMs,
  startEtcd,
  startHerald,
  temporaryFolder,
} from '@herald/testbed';
import { whyMissing } from '../deploy/tools.ts';
import { Replica } from './replica.ts';
import { python, startClient } from './stock-clients.ts';

const soon = { timeoutMs: patienceMs };
const missing = await whyMissing(...python.tools);

test('P10: a client follows with its certificate, or in plain text on the same machine', async (t) => {
  if (missing !== undefined) {
    t.skip(missing);
    return;
  }
  await using folder = await temporaryFolder('herald-xds');
  const command = await python.install(folder.path);
  const keys = join(folder.path, 'keys');
  await writeClusterKeys({
    folder: keys,
    cluster: parseClusterName('prod'),
    etcd: [],
    validForMs: 3_600_000,
    electors: [parseNodeId('a'), parseNodeId('b')],
  });
  const etcd = await startEtcd();
  try {
    await foundCluster(etcd, 'prod');
    using first = await Replica.start();
    using second = await Replica.start();
    const elect = (id: string, { address }: Replica, seeds: readonly string[] = []) =>
      createElector({
        keys: join(keys, id),
        elections: { payments: address },
        etcd: etcd.endpoints,
        listen: '127.0.0.1:0',
        join: seeds,
      });
    await using a = await elect('a', first);
    await eventually('the first leader', () => a.election('payments').isLeader(), soon);
    await using b = await elect('b', second, [a.address]);
    const local = ['--listen', '127.0.0.1:0', '--xds-listen', '127.0.0.1:0'];
    const words = ['node', '--keys', join(keys, 'node'), '--join', b.address, ...local];
    await using node = startHerald(words, { HERALD_INSECURE: '' });
    const server_uri = String((await node.logged('node ready'))['address']);
    const plain_uri = String((await node.logged('xDS server ready'))['address']);
    const insecure = [{ type: 'insecure' }];

    {
      const server = { server_uri, channel_creds: insecure };
      await using stranger = await startClient(command, folder.path, server);
      await eventually('the refusal', () => stranger.failures.length > 0, soon);
      assert.equal(first.calls, 0);
    }
    {
      const config = {
        ca_certificate_file: join(keys, 'client/ca.pem'),
        certificate_file: join(keys, 'client/cert.pem'),
        private_key_file: join(keys, 'client/cert.key'),
      };
      const server = { server_uri, channel_creds: [{ type: 'tls', config }] };
      await using client = await startClient(command, folder.path, server);
      await eventually('a call', () => first.calls > 0, soon);
      assert.deepEqual(client.failures, []);
    }
    const { calls } = first;
    const server = { server_uri: plain_uri, channel_creds: insecure };
    await using client = await startClient(command, folder.path, server);
    await eventually('a call', () => first.calls > calls, soon);
    assert.deepEqual(client.failures, []);
    await a.close();
    await eventually('a call to the next leader', () => second.calls > 0, soon);
  } finally {
    await etcd[Symbol.asyncDispose]();
  }
});
