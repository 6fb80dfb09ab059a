/** The probe of an address, in a network whose kernel has only a few ports to give out. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ownNetwork } from '@herald/testbed';
import { pace } from '../config.ts';
import { isOwnPortClosed, tryAddress } from './try-address.ts';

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

const { signal } = new AbortController();

for (const [rule, probe, expected] of [
  ['K13', () => tryAddress('127.0.0.1:8080'), 'refused'],
  ['K16', () => isOwnPortClosed('127.0.0.1:8080', signal, false), true],
] as const) {
  test(`${rule}: a refusal counts even if the process was too busy to read it in time`, async () => {
    // Timers fire between this phase of the event loop and the next reading of sockets.
    await nextTurn();
    const outcome = probe();
    await new Promise((resolve) => process.nextTick(resolve));
    await new Promise((resolve) => process.nextTick(resolve));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.5 * pace.health.timeoutMs);
    assert.equal(await outcome, expected);
  });
}

test('K16: the check ends if a firewall drops its packets', async (t) => {
  const chain = 'chain out { type filter hook output priority 0; ip protocol tcp drop; }';
  execFileSync('nft', ['-f', '-'], { input: `table ip wall {\n${chain}\n}` });
  t.after(() => execFileSync('nft', ['delete', 'table', 'ip', 'wall']));
  assert.equal(await isOwnPortClosed('127.0.0.1:8080', signal, true), false);
});
