import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { takeFreePorts, temporaryFolder } from '@herald/testbed';
import { keyFileNames } from '@herald/wire';
import { startElector } from '../create-elector.ts';
import { refuseWeakEtcd } from './etcd-protection.ts';
import type { GivenOptions } from './settings.ts';

function refusalOf(options: GivenOptions): string {
  try {
    refuseWeakEtcd(options);
    return '';
  } catch (error) {
    return (error as Error).message;
  }
}

const [remote, secure, local] = ['http://etcd:2379', 'https://etcd:2379', 'http://127.0.0.1:2379'];
const unread = (): never => assert.fail('certificates are not read for plain text');

test('P10.11: the library refuses the plain text that the commands refuse', () => {
  for (const [options, plain] of [
    [{ etcd: [local, remote] }, remote],
    [{ etcd: [secure, remote] }, remote],
    [{ etcd: [secure, local], insecure: true }, local],
    [{ etcd: { endpoints: local, tls: { ca: 'PEM' } }, insecure: true }, local],
  ] as const) {
    assert.match(
      refusalOf(options),
      new RegExp(`^etcd: must .*begin with https://.*; got ${plain}$`),
    );
  }
});

test('settings that protect as much as they suggest are accepted', () => {
  for (const options of [
    {},
    { etcd: ['http://localhost:2379', 'http://[::1]:2379'] },
    { etcd: remote, insecure: true },
    { etcd: { endpoints: local, tls: {} } },
    { etcd: { endpoints: local, tls: unread } },
    { etcd: { endpoints: secure, tls: { ca: 'PEM' } } },
    { etcd: { endpoints: secure, tls: true as never } },
    { etcd: { endpoints: secure, tls: () => ({ cert: 'PEM', key: 'PEM' }) } },
  ]) {
    assert.equal(refusalOf(options), '');
  }
});

test('the library refuses half a client certificate', async () => {
  const tls = { cert: 'PEM' };
  assert.match(
    refusalOf({ etcd: { endpoints: secure, tls } }),
    /^etcd\.tls\.key: is required with etcd\.tls\.cert$/,
  );
  const { path: keys } = await temporaryFolder('herald-half');
  writeFileSync(join(keys, keyFileNames.etcdKey), 'PEM');
  assert.match(refusalOf({ etcd: secure, keys }), /etcd\.pem: is required with .*etcd\.key$/);
  assert.equal(refusalOf({ etcd: local, keys }), '');
});

test('P10.11: an elector refuses before it connects', async () => {
  const [port] = await takeFreePorts(1);
  const etcd = { endpoints: `http://127.0.0.1:${port}`, tls: { ca: 'PEM' }, waitMs: 1 };
  const options = { etcd, elections: ['payments'], insecure: true, listen: '127.0.0.1:0' };
  await assert.rejects(startElector(options), { code: 'INVALID_ARGUMENT', message: /^etcd: / });
});
