import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { takeFreePorts, temporaryFolder } from '@herald/testbed';
import { keyFileNames } from '@herald/wire';
import { startElector } from '../create-elector.ts';
import { warnOfWeakEtcd } from './etcd-protection.ts';
import type { GivenOptions } from './settings.ts';

function warningsOf(options: GivenOptions): string {
  const warnings: string[] = [];
  warnOfWeakEtcd(options, (field, text) => warnings.push(`${field}: ${text}`));
  return warnings.join('\n');
}

const [remote, secure, local] = ['http://etcd:2379', 'https://etcd:2379', 'http://127.0.0.1:2379'];
const unread = (): never => assert.fail('certificates are not read for plain text');

test('P10: the library warns once of plain text that the commands refuse', () => {
  for (const [options, plain] of [
    [{ etcd: [local, remote] }, remote],
    [{ etcd: [secure, remote] }, remote],
    [{ etcd: [secure, local], insecure: true }, local],
    [{ etcd: { endpoints: local, tls: { ca: 'PEM' } }, insecure: true }, local],
  ] as const) {
    assert.match(
      warningsOf(options),
      new RegExp(`^etcd: the connection to ${plain} is plain text.*https://$`),
    );
  }
});

test('settings that protect as much as they suggest cause no warning', () => {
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
    assert.equal(warningsOf(options), '');
  }
});

test('the library warns of half a client certificate', async () => {
  const tls = { cert: 'PEM' };
  assert.match(warningsOf({ etcd: { endpoints: secure, tls } }), /^etcd\.tls: .*add the key$/);
  const { path: keys } = await temporaryFolder('herald-half');
  writeFileSync(join(keys, keyFileNames.etcdKey), 'PEM');
  assert.match(warningsOf({ etcd: secure, keys }), /^keys: .*add the certificate$/);
  assert.equal(warningsOf({ etcd: local, keys }), '');
});

test('an elector warns before it connects', async () => {
  const [port] = await takeFreePorts(1);
  const etcd = { endpoints: `http://127.0.0.1:${port}`, tls: { ca: 'PEM' }, waitMs: 1 };
  const fields: string[] = [];
  const options = { etcd, elections: ['payments'], insecure: true, listen: '127.0.0.1:0' };
  await assert.rejects(startElector(options, { warn: (field) => fields.push(field) }), {
    code: 'ETCD_UNREACHABLE',
  });
  assert.deepEqual(fields, ['etcd']);
});
