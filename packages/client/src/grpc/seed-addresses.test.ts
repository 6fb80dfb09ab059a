/** Tests for a seed whose DNS name resolves to a load balancer that routes by `:authority`. */
import assert from 'node:assert/strict';
import { promises as dns } from 'node:dns';
import { createServer } from 'node:http2';
import { test } from 'node:test';
import { parseAddress } from '@herald/core';
import { listenOnLoopback } from '@herald/testbed';
import type { ExclusiveTransport } from '../transport.ts';
import { createGrpcTransport } from './grpc-transport.ts';

test("a request to one of a seed's IP addresses sends the seed's host name as :authority", async (t) => {
  const names: string[] = [];
  const balancer = createServer(({ authority }, response) => {
    names.push(authority);
    response.writeHead(404).end();
  });
  const seed = parseAddress(`balancer.test:${await listenOnLoopback(balancer)}`);
  t.after(() => balancer.close());
  t.mock.method(dns, 'lookup', () =>
    Promise.resolve(['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }))),
  );
  await using transport: ExclusiveTransport = createGrpcTransport({ insecure: true });
  const [first] = await transport.addressesBehind!(seed);
  // The balancer may route another name to another cluster, so that name must not share or take over the addresses.
  assert.deepEqual(await transport.addressesBehind!(parseAddress(`other-${seed}`)), []);
  assert.equal((await transport.addressesBehind!(seed)).length, 2);
  await assert.rejects(transport.members(first!, { signal: t.signal }));
  assert.deepEqual(names, [seed]);
});
