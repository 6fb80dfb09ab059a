/** The probe of an address, in a network whose kernel has only a few ports to give out. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { ownNetwork } from '@herald/testbed';
import { tryAddress } from './try-address.ts';

const network = ownNetwork();

test('K13: a probe that connects to itself counts as refused, and leaves the port free', async () => {
  writeFileSync('/proc/sys/net/ipv4/ip_local_port_range', '50050 50053');
  for (let count = 0; count < 20; count++)
    assert.equal(await tryAddress('127.0.0.1:50052'), 'refused');
  const server = createServer().listen(50_052, '0.0.0.0');
  await once(server, 'listening');
  server.close();
});

for (const [name, addresses, expected] of [
  ['web-1', ['127.0.1.1'], 'unknown'],
  ['web-2', ['127.0.0.1', '::1'], 'unknown'],
  ['web-3', ['127.0.1.1', network.address], 'refused'],
  ['web-4', [network.address], 'refused'],
  ['localhost', ['127.0.0.1', '::1'], 'refused'],
  ['web.localhost', ['127.0.0.1'], 'refused'],
] as const) {
  test(`K13: a closed port of ${name} at ${addresses.join(' and ')} is ${expected}`, async () => {
    network.name(name, ...addresses);
    assert.equal(await tryAddress(`${name}:8080`), expected);
  });
}
