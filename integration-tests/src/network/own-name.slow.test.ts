/** A Debian machine, whose own name means 127.0.1.1 to it. The test is another machine. */
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client, credentials } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { eventually, heraldProgram, ownNetwork, startEtcd } from '@herald/testbed';
import { openHosts } from '@herald/testbed/hosts';

const network = ownNetwork();
const hosts = await openHosts(network);
await hosts.install('herald', heraldProgram());
const app = await hosts.add('app-1');
const etcd = await startEtcd({ host: network.address });
after(() => etcd[Symbol.asyncDispose]());

const start = (words: string) => app.start(['herald', ...words.split(' '), '--insecure']);

/** The bytes of the first xDS answer with the endpoint of `payments`. */
async function askXds(address: string): Promise<string> {
  const includeDirs = [fileURLToPath(new URL('../../../proto', import.meta.url))];
  const all = loadSync('envoy/discovery.proto', { includeDirs });
  const service = all['envoy.service.discovery.v3.AggregatedDiscoveryService'] as ServiceDefinition;
  const { path, requestSerialize } = service['StreamAggregatedResources']!;
  const client = new Client(address, credentials.createInsecure());
  const stream = client.makeBidiStreamRequest(path, requestSerialize, (bytes) => bytes);
  const typeUrl = 'type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment';
  stream.write({ resourceNames: ['payments'], typeUrl });
  const [answer] = (await once(stream, 'data')) as [Buffer];
  stream.on('error', () => undefined).cancel();
  client.close();
  return answer.toString('latin1');
}

test('each port that the name puts on loopback gets a warning, and stays there', async () => {
  const ports = (first: number) =>
    `--listen app-1:${first} --http-listen app-1:${first + 1} --dns-listen app-1:${first + 2}`;
  await using elector = start(`elector --election a --etcd ${etcd.endpoint} ${ports(7400)}`);
  await using node = start(`node --join ${network.address}:7400 ${ports(7410)}`);
  await using trial = start(`node --join app-1:7410 ${ports(7420)}`);
  await Promise.all([elector, node, trial].map((each) => each.logged('DNS server ready')));
  for (const program of [elector, node]) {
    const flags = () => program.stdout.match(/--\S+(?=: no other machine can reach .* 127.0.1.1)/g);
    await eventually('three warnings', () => flags()?.length === 3);
    assert.deepEqual(flags()?.toSorted(), ['--dns-listen', '--http-listen', '--listen']);
  }
  await using doctor = start(`doctor --listen app-1:7430 --etcd ${etcd.endpoint}`);
  await doctor.ended();
  assert.match(doctor.stdout, /ok +name app-1: note: no other machine can reach app-1:7430/);
  assert.doesNotMatch(trial.stdout, /no other machine/);
  await assert.rejects(fetch('http://app-1:7401/livez'));
});

test("DNS and xDS give another machine the leader's real address", async () => {
  await using node = start(
    'node --listen 0.0.0.0:7410 --advertise app-1 --dns-listen 0.0.0.0:8600',
  );
  await using elector = start(
    `elector --election payments=app-1:8080 --check off --etcd ${etcd.endpoint} ` +
      '--listen 0.0.0.0:7400 --advertise app-1 --join app-1:7410',
  );
  await Promise.all([node.logged('DNS server ready'), elector.logged('leadership started')]);
  const resolver = new Resolver();
  resolver.setServers([`${app.address}:8600`]);
  const name = 'payments.default.herald';
  const found = await eventually('an answer', (note) => resolver.resolve4(name).catch(note));
  assert.deepEqual(found, [app.address]);
  assert.ok((await askXds('app-1:7410')).includes(app.address));

  const locally = `dns.setServers(['127.0.0.1:8600']); dns.resolve4('${name}', (_, [a]) => console.log(a))`;
  assert.equal(await app.output(['node', '-e', locally]), '127.0.1.1');
  assert.doesNotMatch(node.stdout + elector.stdout, /no other machine/);
});
