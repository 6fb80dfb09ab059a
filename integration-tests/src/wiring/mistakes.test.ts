/** The client names the cause of a newcomer's mistake. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClient, type ClientOptions } from '@herald/client';
import { createElector } from '@herald/elector';
import { patienceMs, startEtcd, takeFreePorts } from '@herald/testbed';

test('client.fetch names a leader that publishes no address', async () => {
  await using etcd = await startEtcd();
  const [closedPort] = await takeFreePorts(1);
  await using elector = await createElector({
    elections: ['worker', `service=127.0.0.1:${closedPort}`],
    etcd: { endpoints: etcd.endpoint, waitMs: patienceMs },
    id: 'one',
    insecure: true,
    listen: '127.0.0.1:0',
    ttlSeconds: 60,
  });
  const seeds = [elector.member.address];
  await using client = createClient({
    election: 'worker',
    insecure: true,
    seeds,
    timeoutMs: 60_000,
  });
  const cause = /the leader publishes no address, so the request went to its elector/;
  await assert.rejects(client.fetch('/', { method: 'POST' }), {
    code: 'UNREACHABLE',
    message: cause,
    stack: cause,
  });

  const service = client.election('service');
  await service.getLeader();
  await assert.rejects(
    service.fetch('/', { timeoutMs: 200 }),
    (error: Error) => !error.message.includes('publishes'),
  );
});

test("createClient suggests its own names for the elector's options", () => {
  for (const [options, message] of [
    [
      { elections: ['a'], seeds: 'a:1' },
      /^createClient: .*"elections" is unknown. Did you mean election\?$/,
    ],
    [{ election: 'a', join: 'a:1' }, /^createClient: .*"join" is unknown. Did you mean seeds\?$/],
  ] as const) {
    assert.throws(() => createClient(options as unknown as ClientOptions), {
      code: 'INVALID_ARGUMENT',
      message,
    });
  }
});
