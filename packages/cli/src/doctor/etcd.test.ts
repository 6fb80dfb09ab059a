import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { patienceMs } from '@herald/testbed';
import { readMetrics } from './etcd-metrics.ts';
import { checkEtcd, explain, judgeAnswers } from './etcd.ts';

test('a port that answers like the peer port of etcd gets the client port as its remedy', async (t) => {
  const server = createServer((_request, response) => {
    response.writeHead(404, { connection: 'close' }).end('404 page not found\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const findings = await checkEtcd([`http://127.0.0.1:${port}`], {
    access: {},
    signal: t.signal,
    timeoutMs: patienceMs,
  });
  assert.match(JSON.stringify(findings), /not as the client port.*--listen-client-urls/);
});

test('a refused certificate points to the peer port only if the port has its number', () => {
  const error = new Error('ssl3_read_bytes:tlsv13 alert certificate required');
  assert.match(explain('https://etcd:2380', error).remedy ?? '', /--etcd-cert.*usually for peers/);
  assert.doesNotMatch(explain('https://etcd:2379', error).remedy ?? '', /peers/);
});

test('kine is named, and not taken for an etcd without a quorum', () => {
  const findings = judgeAnswers('http://kine:2379', {
    readError: new Error('3 INVALID_ARGUMENT: etcdserver: unsupported operations in txn request'),
    status: { version: '3.6.14', sizeBytes: 1, errors: [] },
    ids: undefined,
    members: undefined,
    metrics: readMetrics(''),
  });
  assert.equal(findings.length, 1);
  assert.match(JSON.stringify(findings), /not etcd .* kine .*a real etcd/);
});

test('only the member that the alarm CORRUPT names is to be replaced', () => {
  const remedyAt = (memberId: string, named: string): string | undefined =>
    judgeAnswers('http://etcd:2379', {
      readError: undefined,
      status: { version: '3.7.1', sizeBytes: 1, errors: [`memberID:${named} alarm:CORRUPT `] },
      ids: { clusterId: '9', memberId },
      members: ['1', '2'].map((ID) => ({ ID, name: `etcd-${ID}` })),
      metrics: readMetrics(''),
    })[0]?.remedy;
  assert.match(remedyAt('2', '2') ?? '', /^replace this member.*alarm disarm$/);
  assert.match(remedyAt('1', '2') ?? '', /^keep this one, and replace etcd-2/);
  for (const stranger of ['0', '9'])
    assert.match(remedyAt('1', stranger) ?? '', /^compare the data .* before you replace any/);
});

test('a password behind grpc-proxy is a problem only if etcd is known to refuse the renewals', () => {
  const stateAt = (version: string | undefined, hasTokenAtProxy = true): string | undefined =>
    judgeAnswers('http://proxy:2379', {
      readError: undefined,
      status: version ? { version, sizeBytes: 1, errors: [] } : { error: new Error('denied') },
      ids: undefined,
      members: [],
      hasTokenAtProxy,
      metrics: { ...readMetrics(''), version: '3.7.1' },
    }).find(({ found }) => found.includes('grpc-proxy'))?.state;
  for (const version of ['3.4.42', '3.5.28', '3.6.9', '3.7.0'])
    assert.equal(stateAt(version), 'wrong', version);
  for (const version of ['3.4.41', '3.5.27', '3.6.8', undefined])
    assert.equal(stateAt(version), 'ok', version);
  assert.equal(stateAt('3.7.0', false), undefined);
});
