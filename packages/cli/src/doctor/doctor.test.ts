/** Tests the single checks of `herald doctor`. `integration-tests/src/production/` tests the whole command. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { listenOnLoopback, portOf, temporaryFolder } from '@herald/testbed';
import { checkEnd, checkFiles } from './certificates.ts';
import { judgeAnswers, judgeEtcd, type EtcdAnswers, type EtcdFacts } from './etcd.ts';
import { compareClocks } from './members.ts';
import { checkPort } from './system.ts';

const url = 'http://127.0.0.1:2379';
const healthy: EtcdFacts = {
  trouble: undefined,
  version: '3.6.9',
  alarms: [],
  sizeBytes: 20_480,
  quotaBytes: 2_147_483_648,
};

test('each problem of etcd is reported once, with its remedy', () => {
  const [well, ...more] = judgeEtcd(url, healthy);
  assert.equal(well?.found, 'healthy, version 3.6.9, less than 1 MB of 2048 MB in use');
  assert.deepEqual([well.remedy, more], [undefined, []]);
  for (const [changed, found, remedy] of [
    [{ version: '3.3.27' }, /version 3\.3\.27/, /upgrade/],
    [{ sizeBytes: 2e9 }, /almost full: 1907 MB of 2048 MB/, /defrag/],
    [{ trouble: 'no leader' }, /no leader/, /endpoint status/],
    [{ trouble: 'alarm', sizeBytes: 2.2e9, alarms: ['NOSPACE'] }, /NOSPACE/, /alarm disarm/],
  ] as const) {
    const findings = judgeEtcd(url, { ...healthy, ...changed });
    assert.equal(findings.length, 1);
    assert.match(findings[0]?.found ?? '', found);
    assert.match(findings[0]?.remedy ?? '', remedy);
  }
});

test('clocks are compared correctly when their 32 bits wrap around', () => {
  const first = { remoteMs: 2 ** 31 - 500, localMs: 0, errorMs: 1 };
  const second = { remoteMs: -(2 ** 31) + 600, localMs: 1_000, errorMs: 1 };
  assert.deepEqual(compareClocks(first, second), { rate: 1.1, errorShare: 0.002 });
});

test("the remedy for etcd's CA includes a restart of etcd", async () => {
  await using folder = await temporaryFolder('herald-doctor');
  const etcdCa = join(folder.path, 'etcd-ca.pem');
  await writeFile(etcdCa, rootCertificates[0] ?? '');
  const [found] = checkFiles({ etcdCa }, Date.parse('2999-01-01'));
  assert.match(found?.remedy ?? '', /restart etcd/);
});

test('a certificate is reported from two weeks before it expires', () => {
  const dayMs = 86_400_000;
  const nowMs = Date.parse('2030-01-01');
  const after = (days: number, lifeDays = 365) => {
    const expiresAtMs = nowMs + days * dayMs;
    const validity = { validFromMs: expiresAtMs - lifeDays * dayMs, expiresAtMs };
    return checkEnd('cert.pem', validity, 'renew it', nowMs);
  };
  assert.deepEqual([after(2, 6).state, after(0.9, 6).state], ['ok', 'wrong']);
  assert.equal(after(20).remedy, undefined);
  assert.deepEqual(
    [after(13).found, after(13).remedy],
    ['ends on 2030-01-14, in 13 days', 'renew it'],
  );
  assert.deepEqual([after(-1).found, after(-1).remedy], ['expired on 2029-12-31', 'renew it']);
});

test('a port is reported as free, as taken by a member, or as taken by another program', async () => {
  const server = createServer();
  const port = await listenOnLoopback(server);
  const address = { host: '127.0.0.1', port };
  const ours = await checkPort(address, (asked) => Promise.resolve(asked === `127.0.0.1:${port}`));
  assert.deepEqual([ours.found, ours.remedy], ['taken by a member of the cluster', undefined]);
  const foreign = await checkPort(address, () => Promise.resolve(false));
  assert.match(foreign.remedy ?? '', new RegExp(`(sport = |lsof .*):${port}`));
  server.close();
  await once(server, 'close');
  const free = await checkPort(address, () => Promise.reject(new Error('nobody is asked')));
  assert.deepEqual([free.found, free.remedy], ['free', undefined]);
});

test('a member that holds a port is found at any loopback address in --join', async (t) => {
  const server = createServer().listen(0, '0.0.0.0');
  t.after(() => server.close());
  await once(server, 'listening');
  const port = portOf(server);
  const address = { host: '0.0.0.0', port };
  const through = async (seed: string): Promise<string> =>
    (await checkPort(address, (asked) => Promise.resolve(asked === seed), [seed])).state;
  assert.equal(await through(`127.0.0.7:${port}`), 'ok');
  assert.equal(await through(`192.0.2.7:${port}`), 'wrong', 'a member on another machine');
});

/** The answers of a member that withholds its status from this user. */
const withheld = (version: string | undefined): EtcdAnswers => ({
  readError: undefined,
  status: { error: new Error('7 PERMISSION_DENIED: etcdserver: permission denied') },
  ids: undefined,
  members: undefined,
  metrics: { version, quotaBytes: undefined, uncompacted: undefined },
});

test('what etcd withholds is reported as not checked, and what it shows is judged', () => {
  const [found, ...more] = judgeAnswers(url, withheld(undefined));
  assert.deepEqual([found?.state, more], ['skipped', []]);
  assert.match(found?.found ?? '', /permission denied\), so its version, size and alarms are not/);
  assert.match(judgeAnswers(url, withheld('3.5.0'))[0]?.remedy ?? '', /^upgrade it/);
  const readError = new Error('14 UNAVAILABLE: etcdserver: no leader');
  const [ill] = judgeAnswers(url, { ...withheld(undefined), readError });
  assert.equal(ill?.found, 'is not healthy: etcdserver: no leader');
});

test('P2.4: etcd that refuses Status to electors gets a warning about restores', () => {
  const warns = (version: string): boolean =>
    judgeAnswers(url, withheld(version)).some(({ found }) =>
      found.includes('a restore under the same flags can go unnoticed'),
    );
  for (const version of ['3.4.42', '3.5.28', '3.5.31', '3.6.0', '3.6.11'])
    assert.equal(warns(version), true, version);
  for (const version of ['3.5.32', '3.6.12', '3.7.0']) assert.equal(warns(version), false, version);
});
