/** Tests `herald status` against real electors with the wrong keys, and with certificates that expire. */
import assert from 'node:assert/strict';
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { CertificateAuthority, writeClusterKeys } from '@herald/certs';
import { createClient } from '@herald/client';
import { parseClusterName } from '@herald/core';
import { createElector, type Elector, type ElectorOptions } from '@herald/elector';
import { exitCodes } from '@herald/program';
import {
  foundCluster,
  eventually,
  patienceMs,
  startEtcd,
  startHerald,
  takeFreePorts,
  temporaryFolder,
  type EtcdServer,
  type TemporaryFolder,
} from '@herald/testbed';
import { untilStatus } from '../test-support/until-status.ts';

const dayMs = 24 * 3_600_000;
let root: TemporaryFolder;
const pathOf = (...names: string[]): string => join(root.path, ...names);

before(async () => {
  root = await temporaryFolder('herald-keys');
  const cluster = parseClusterName('prod');
  for (const name of ['ours', 'other', 'aging']) {
    const keys = { cluster, electors: [], etcd: ['etcd-1'], validForMs: 90 * dayMs };
    await writeClusterKeys({ folder: pathOf(name), ...keys });
  }
});
after(() => root[Symbol.asyncDispose]());

const start = (
  id: string,
  keys: string,
  { endpoints }: EtcdServer,
  more: Partial<ElectorOptions> = {},
) =>
  createElector({
    id,
    keys: pathOf(keys, 'elector'),
    listen: '127.0.0.1:0',
    etcd: { endpoints, waitMs: patienceMs },
    ttlSeconds: 5,
    handleSignals: false,
    elections: ['payments'],
    ...more,
  });

const through = ({ address }: Elector, keys: string) => [
  '--keys',
  pathOf(keys, 'operator'),
  '--join',
  address,
];

test('P1.13: a leader with foreign keys is reported while callers fail, and yields to two electors', async () => {
  await using etcd = await startEtcd();
  await foundCluster(etcd, 'prod');
  await using stranger = await start('stranger', 'other', etcd);
  await eventually('the stranger to lead', () => stranger.election('payments').isLeader());
  await using a = await start('a', 'ours', etcd);
  await untilStatus(
    through(a, 'ours'),
    exitCodes.unwell,
    /stranger at 127\.0\.0\.1:\d+ leads payments, but is not a member/,
    /a: the cluster refuses this elector.* not signed by an authority that we trust/,
  );
  const keys = pathOf('ours', 'client');
  await using client = createClient({ keys, seeds: [a.address], election: 'payments' });
  await assert.rejects(client.getLeader({ verify: true, timeoutMs: 1_000 }));
  await eventually('a to yield', () => a.election('payments').state === 'joining');

  await using b = await start('b', 'ours', etcd);
  await untilStatus(through(b, 'ours'), exitCodes.ok, /^All is well/m);
  const { leaderId } = await client.getLeader({ verify: true, timeoutMs: patienceMs });
  assert.match(leaderId, /^[ab]$/);
  assert.equal(stranger.election('payments').state, 'joining');
});

test("a node's CA that expires soon is a note and a metric, and an expired certificate for etcd is a problem", async () => {
  const at = (...names: string[]): string => pathOf('aging', ...names);
  const files = (holder: string, ca: string, name: string) => ({
    ca: at(holder, ca),
    cert: at(holder, `${name}.pem`),
    key: at(holder, `${name}.key`),
  });
  const tls = {
    server: files('etcd-1', 'ca.pem', 'cert'),
    client: files('elector', 'etcd-ca.pem', 'etcd'),
  };
  await using etcd = await startEtcd({ tls });
  await foundCluster(etcd, 'prod');
  await using a = await start('a', 'aging', etcd);
  await using b = await start('b', 'aging', etcd);
  const expiresAtMs = 1_000 * Math.floor((Date.now() + 5 * dayMs) / 1_000);
  await appendFile(
    at('node', 'ca.pem'),
    (
      await CertificateAuthority.create('soon', {
        validFromMs: expiresAtMs - 365 * dayMs,
        expiresAtMs,
      })
    ).ca,
  );
  const [port, httpPort] = await takeFreePorts(2);
  await using node = startHerald(
    [
      ...['node', '--id', 'n', '--keys', at('node'), '--join', a.address],
      ...['--listen', `127.0.0.1:${port}`, '--http-listen', `127.0.0.1:${httpPort}`],
    ],
    { HERALD_INSECURE: 'false' },
  );
  await node.logged('node ready');
  const note = /^Note: n: the certificate "CN=soon" in ca\.pem expires in 4 days 23 h/m;
  await untilStatus(through(b, 'aging'), exitCodes.ok, note);
  const metrics = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  const sample = `^herald_certificate_file_expiry_timestamp_seconds{.*file="ca".*} ${expiresAtMs / 1_000}$`;
  assert.match(metrics, new RegExp(sample, 'm'));

  const text = await readFile(at('authority', 'etcd.key'), 'utf8');
  const [key = '', cert = ''] = text.split(/(?=-----BEGIN CERTIFICATE)/);
  const authority = await CertificateAuthority.restore({ cert, key });
  const expired = await authority.issue({ commonName: 'elector', expiresAtMs: Date.now() - 1_000 });
  await writeFile(tls.client.key, expired.key);
  await writeFile(tls.client.cert, expired.cert);
  const problem = /a.*b: the certificate "CN=elector" in etcd\.pem expired .* ago/;
  await untilStatus(through(b, 'aging'), exitCodes.unwell, problem);
});
