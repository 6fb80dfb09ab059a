/**
 * A stream that ends in the client also ends in etcd, while the connection stays open. etcd's own
 * counters show this.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Client } from '@grpc/grpc-js';
import { eventually, startEtcd, type EtcdServer } from '@herald/testbed';
import { createKey } from '../test-support/create-key.ts';
import { Etcd } from './etcd.ts';
import { openGrpcChannel } from './grpc-channel.ts';

const repeats = 20;

let etcd: EtcdServer;

before(async () => {
  etcd = await startEtcd();
});
after(async () => {
  await etcd[Symbol.asyncDispose]();
});

/** Opens a client whose call timeout is longer than the test, so that no deadline closes a leaked stream. */
function open(): Etcd {
  return new Etcd({ endpoints: [etcd.endpoint], random: () => 0, callTimeoutMs: 120_000 });
}

/** How many calls of this method etcd has started, and how many are still open. */
async function streamsOf(method: 'Watch' | 'LeaseKeepAlive') {
  const metrics = await (await fetch(`${etcd.endpoint}/metrics`)).text();
  const count = (what: 'started' | 'handled'): number =>
    metrics
      .split('\n')
      .filter((line) => line.startsWith(`grpc_server_${what}_total{`))
      .filter((line) => line.includes(`grpc_method="${method}"`))
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  const started = count('started');
  return { started, open: started - count('handled') };
}

describe('P6.1: gRPC streams on the etcd server', () => {
  test('leaving or aborting a watch closes its stream on the server, but keeps the connection open', async (t) => {
    using client = open();
    const { leaseId } = await client.grant(600);
    await createKey(client, { key: 'watched/a', value: '', leaseId });
    const closed = t.mock.method(Client.prototype, 'close');
    for (let count = 0; count < repeats; count++) {
      const stop = new AbortController();
      for await (const changes of client.watch(['watched/'], 1n, stop.signal)) {
        assert.ok(changes.length > 0);
        if (count % 2 === 0) break;
        stop.abort();
      }
    }
    await client.readLineage('watched/a'); // on the same connection, which is still open
    await eventually('no watch is left', async () => (await streamsOf('Watch')).open === 0);
    assert.equal((await streamsOf('Watch')).started, repeats);
    assert.equal(closed.mock.callCount(), 0);
  });

  test('a lease renewal closes its keep-alive stream on the server after the response', async () => {
    using client = open();
    const { leaseId } = await client.grant(600);
    for (let count = 0; count < repeats; count++) await client.renew({ leaseId, ttlMs: 600_000 });
    await eventually('no renewal is left', async () => {
      return (await streamsOf('LeaseKeepAlive')).open === 0;
    });
    assert.equal((await streamsOf('LeaseKeepAlive')).started, repeats);
  });
});

test('P15.3: a call that times out or is rejected does not close any gRPC channel', async (t) => {
  const channel = openGrpcChannel(etcd.endpoint, undefined, undefined);
  t.after(() => {
    channel.close();
  });
  await channel.call('status', {}, 120_000);
  const closed = t.mock.method(Client.prototype, 'close');
  etcd.pause();
  await assert.rejects(channel.call('status', {}, 50), /DEADLINE_EXCEEDED/);
  await assert.rejects(channel.call('leaseKeepAlive', { ID: '1' }, 50), /DEADLINE_EXCEEDED/);
  await etcd.resume();
  const success = [{ request_put: { key: Buffer.from('a'), value: Buffer.alloc(3 * 2 ** 20) } }];
  await assert.rejects(channel.call('txn', { success }, 120_000), /RESOURCE_EXHAUSTED/);
  await channel.call('status', {}, 120_000);
  assert.equal(closed.mock.callCount(), 0);
});
