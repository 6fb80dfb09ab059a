/** `herald doctor` and a real etcd, in the settings in which electors reach it. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  listenOnLoopback,
  runHerald,
  startEtcd,
  startEtcdProxy,
  startHerald,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import { isStatusForRootOnly, needsTokenToRenew } from './etcd-versions.ts';
import type { Finding } from './finding.ts';

/** The findings about etcd, one a line, without those about the faults of its release. */
async function doctor(...flags: readonly string[]): Promise<string> {
  await using command = startHerald(['doctor', '--json', '--join', '127.0.0.1:1', ...flags]);
  await command.ended();
  assert.equal(command.stderr, '');
  const { findings } = JSON.parse(command.stdout) as { findings: readonly Finding[] };
  return findings
    .filter(({ check }) => check === 'etcd')
    .map(({ found, state, subject }) =>
      found.startsWith('version ') ? `ok ${subject}: healthy` : `${state} ${subject}: ${found}`,
    )
    .join('\n');
}

/** Some releases show their status only to root. */
const isServing = /^ok \S+: healthy|serves reads/m;

function assertAccepted(findings: string): void {
  assert.match(findings, isServing);
  assert.doesNotMatch(findings, /^wrong/m);
}

test('a user of a client certificate is accepted, and wrong certificates and schemes are named', async () => {
  await using folder = await temporaryFolder('herald-doctor');
  const at = (name: string): string => join(folder.path, name);
  await runHerald(['certs', '--cluster', 'shop', '--etcd', '127.0.0.1', '--out', at('keys')]);
  const [ca, keys] = [at('keys/elector/etcd-ca.pem'), at('keys/elector')];
  const server = { ca, cert: at('keys/127.0.0.1/cert.pem'), key: at('keys/127.0.0.1/cert.key') };
  const client = { ca, cert: join(keys, 'etcd.pem'), key: join(keys, 'etcd.key') };
  await using etcd = await startEtcd({ tls: { server, client } });
  await etcd.admitOnly({ username: 'elector', password: 'unused' }, 'teams/shop/');
  const plain = etcd.endpoint.replace('https:', 'http:');
  const both = await doctor(
    '--no-insecure',
    '--keys',
    keys,
    '--etcd',
    etcd.endpoint,
    '--etcd',
    plain,
  );
  assert.match(both, isServing);
  assert.deepEqual(both.match(/^wrong.*/gm), [
    `wrong ${plain}: ended the connection, as an etcd with TLS does`,
  ]);
  const without = ['--insecure', '--etcd', etcd.endpoint];
  assert.match(await doctor(...without), /^wrong .* not signed by an authority/);
  assert.match(await doctor(...without, '--etcd-ca', ca), /^wrong .* requires a client cert/);
});

test('a password is checked, also behind a proxy, and is not sent where electors would not send it', async () => {
  await using folder = await temporaryFolder('herald-doctor');
  await using etcd = await startEtcd();
  await using proxy = await startEtcdProxy(etcd);
  await etcd.admitOnly({ username: 'elector', password: 'right' }, 'teams/shop/');
  const file = join(folder.path, 'password');
  const user = ['--etcd-username', 'elector', '--etcd-password-file', file];
  const unread = await doctor('--insecure', '--etcd', etcd.endpoint, ...user);
  assertAccepted(unread);
  assert.match(unread, /password is not checked, .* cannot be read/);
  for (const url of [etcd.endpoint, proxy.endpoint]) {
    const there = ['--insecure', '--etcd', url];
    assertAccepted(await doctor(...there));
    await writeFile(file, 'right');
    const found = await doctor(...there, ...user);
    const isProxy = url === proxy.endpoint;
    assert.equal(found.includes('grpc-proxy'), isProxy, found);
    if (isProxy && needsTokenToRenew(etcd.version) && !isStatusForRootOnly(etcd.version))
      assert.match(found, /^wrong \S+ is etcd grpc-proxy/m);
    else assertAccepted(found);
    await writeFile(file, 'wrong');
    assert.match(await doctor(...there, ...user), /^wrong .* refuses the user/);
  }
  const tls = etcd.endpoint.replace('http:', 'https:');
  const mixed = await doctor('--insecure', '--etcd', etcd.endpoint, '--etcd', tls, ...user);
  assert.match(mixed, /^wrong https:\S+ does not speak TLS\n.* password is not checked/m);
  assert.doesNotMatch(mixed, /refuses the user/);
});

test('each dead entry is reported, as are members that are left out, the peer port and a lost quorum', async (t) => {
  await using etcd = await startEtcd({ members: 3 });
  const silent = createServer((socket) => socket.on('error', () => undefined).resume());
  t.after(() => silent.close());
  const ports = [await listenOnLoopback(silent), ...(await takeFreePorts(9))];
  const dead = ports.map((port) => `127.0.0.1:${port}`);
  const urls = [...dead.map((each) => `http://${each}`), ...etcd.endpoints];
  const found = await doctor('--insecure', '--etcd', urls.join(), '--join', dead.join());
  assert.match(found, /^wrong \S+ did not answer in time\n(wrong \S+ connection refused\n){9}ok/);
  assert.equal(found.match(/^ok \S+: healthy/gm)?.length, 3);

  const first = ['--insecure', '--etcd', etcd.endpoint];
  assert.match(await doctor(...first), /^wrong .* leaves out members/m);
  const peer = (await etcd.ctl('member', 'list')).split(', ')[3] ?? '';
  assert.match(await doctor('--insecure', '--etcd', peer), /^wrong .* not as the client port/);

  await etcd.replaceByLearner(etcd.members[2]!);
  assert.match(await doctor('--insecure', '--etcd', etcd.endpoints.join()), /^skipped .* learner/m);

  for (const member of etcd.members.slice(1)) await member.stop('SIGKILL');
  assert.match(await doctor(...first), /^wrong \S+ is not healthy/m);
});
