/** Real processes, the system's resolver, and a name server that answers late or not at all. */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { after, test } from 'node:test';
import { eventually, ownNetwork, runHerald, startEtcd, startHerald } from '@herald/testbed';
import { TemporaryCertificates } from '../test-support/temporary-certificates.ts';
import { tlsCluster } from '../test-support/tls-party.ts';

ownNetwork();

/** Longer than a call to etcd or a dial may take, and shorter than the resolver's own 5 s. */
const slowMs = 4_500;
let delayMs: number | 'never' = slowMs;

/** Gives every name the address 127.0.0.1, and no IPv6 address. */
const nameServer = createSocket('udp4').bind(53, '127.0.0.1').unref();
nameServer.on('message', (query, { address, port }) => {
  if (delayMs === 'never') return;
  const end = query.indexOf(0, 12) + 5;
  const isA = query.readUInt16BE(end - 4) === 1;
  const flags = [0x85, 0x80, 0, 1, 0, isA ? 1 : 0, 0, 0, 0, 0];
  const record = isA ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 30, 0, 4, 127, 0, 0, 1] : [];
  const answer = [...query.subarray(0, 2), ...flags, ...query.subarray(12, end), ...record];
  setTimeout(() => nameServer.send(Buffer.from(answer), port, address), delayMs).unref();
});

const etcd = await startEtcd();
after(() => etcd[Symbol.asyncDispose]());
const etcdByName = `http://etcd.test:${new URL(etcd.endpoint).port}`;

test('members lead, join and hand over by their last will, and name the slow name server', async () => {
  const port = 7_400;
  const elector = (id: string, ...more: readonly string[]) =>
    startHerald(['elector', '--id', id, '--ttl', '10m', '--last-will', ...more]);
  await using first = elector(
    'first',
    ...['--election', `payments=pay.test:${port}`, '--check', 'tcp', '--etcd', etcdByName],
    ...['--listen', `127.0.0.1:${port}`, '--advertise', `first.test:${port}`],
  );
  const byName = ['--join', `first.test:${port}`];
  const own = ['--listen', '127.0.0.1:7410', '--advertise', '127.0.0.1:7410'];
  await using node = startHerald(['node', '--id', 'node', ...own, ...byName]);
  await first.logged('leadership started');
  await Promise.all([first, node].map((each) => each.logged('the name server is slow')));
  assert.match(JSON.stringify(first.lines), /the name server has not answered for etcd.test/);

  await using second = elector(
    'second',
    ...['--election', 'payments', '--etcd', etcd.endpoint, '--listen', '127.0.0.1:7401'],
  );
  const [doctor, hasty] = await Promise.all([
    runHerald(['doctor', '--etcd', etcdByName, ...byName]),
    runHerald(['leader', '--election', 'payments', '--timeout', '2s', ...byName]),
  ]);
  assert.match(doctor.stdout, /WRONG {2}name etcd.test: the name server is slow/);
  assert.match(doctor.stdout, /ok +etcd http:\/\/etcd.test:\d+: healthy/);
  assert.match(doctor.stdout, /ok +member first.test:\d+: first of cluster/);
  assert.match(hasty.stderr, /the name server has not answered for first.test/);
  await eventually('the node to join', async () => {
    const { stdout } = await runHerald(['members', '--join', `127.0.0.1:${port}`]);
    return /^node\b/m.test(stdout);
  });

  // The lease outlasts the test, so only the guardian can end it.
  delayMs = 'never';
  await first.kill();
  await second.logged('leadership started');
});

test("TLS checks etcd's name, and not the address behind it", async () => {
  delayMs = 0;
  await using certificates = await TemporaryCertificates.create(tlsCluster);
  const hosts = ['127.0.0.1', 'right.test'];
  const { files: server } = await certificates.write('etcd', { commonName: 'etcd', hosts });
  const { files: client } = await certificates.write('client', { commonName: 'client' });
  await using secure = await startEtcd({ tls: { server, client } });
  const electorAt = (host: string) =>
    startHerald([
      ...['elector', '--id', 'one', '--election', 'payments', '--listen', '127.0.0.1:0'],
      ...['--advertise', '127.0.0.1:1'],
      ...['--etcd', secure.endpoint.replace('127.0.0.1', host), '--etcd-ca', client.ca],
      ...['--etcd-cert', client.cert, '--etcd-key', client.key, '--etcd-wait', '5s'],
    ]);
  await using right = electorAt('right.test');
  await using wrong = electorAt('wrong.test');
  await right.logged('leadership started');
  await wrong.ended();
  assert.match(wrong.stdout + wrong.stderr, /wrong.test. is not in the cert's altnames/);
});
