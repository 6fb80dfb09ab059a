/**
 * Herald keeps working when its environment changes: name resolution, gRPC's variables, and the machine's addresses.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import {
  eventually,
  ownNetwork,
  portOf,
  runProgram,
  startEtcd,
  startHerald,
} from '@herald/testbed';

const network = ownNetwork();

/** More checks than the number of unanswered ones after which a service counts as gone. */
const checks = 8;

test('a leader whose service has a host name keeps leading while names do not resolve', async () => {
  let asked = 0;
  const service = createServer((_, response) => response.end()).listen(0, network.address);
  service.on('connection', () => asked++);
  await once(service, 'listening');
  const place = `pay.test:${portOf(service)}`;
  await using etcd = await startEtcd();
  try {
    for (const check of ['tcp', `http://${place}/`]) {
      network.name('pay.test', network.address);
      await using elector = startHerald([
        ...['elector', '--id', 'one', '--election', `payments=${place}`, '--check', check],
        ...['--listen', '127.0.0.1:0', '--etcd', etcd.endpoint],
      ]);
      await elector.logged('leadership started');
      network.name('pay.test');
      const before = asked;
      await eventually(`${check}: more checks`, () => asked >= before + checks);
      assert.ok(!elector.lines.some(({ msg }) => msg === 'leadership ended'));
    }
  } finally {
    service.close();
  }
});

test("gRPC's environment variables add no lines to the log that are not JSON", async () => {
  const env = { GRPC_TRACE: 'all', GRPC_VERBOSITY: 'DEBUG' };
  const words = ['node', '--id', 'one', '--listen', '127.0.0.1:0'];
  await using node = startHerald([...words, '--join', '127.0.0.1:9'], env);
  await node.logged('gRPC reports');
  await node.stop();
  for (const line of `${node.stdout}\n${node.stderr}`.split('\n').filter(Boolean)) JSON.parse(line);
});

test('a DNS answer comes from the address that was queried, even if that address is new', async () => {
  const caller = await network.machine('caller');
  const words = ['node', '--id', 'one', '--listen', '127.0.0.1:0', '--dns-listen', '0.0.0.0:5300'];
  await using node = startHerald(words);
  await node.logged('DNS server ready');
  const second = '10.77.0.200';
  await runProgram(['ip', 'address', 'add', `${second}/24`, 'dev', 'testbed']);
  const script = `
    const resolver = new (require('node:dns').Resolver)({ timeout: 1000, tries: 1 });
    resolver.setServers([process.argv[1] + ':5300']);
    resolver.resolveSoa('default.herald', (error, soa) => console.log(error?.code ?? soa.nsname));`;
  for (const address of [network.address, second]) {
    await eventually(`an answer from ${address}`, async () => {
      const found = await caller.run(process.execPath, '--eval', script, address);
      return found.trim() === 'default.herald';
    });
  }
});
