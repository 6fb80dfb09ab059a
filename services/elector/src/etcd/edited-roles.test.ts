/** A real etcd with JWT tokens, whose roles are edited while a client signs in. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { etcdctl, eventually, startEtcd, temporaryFolder } from '@herald/testbed';
import { isElectorError } from '../errors.ts';
import { isUnreachable } from './etcd-errors.ts';
import { EtcdSession } from './session.ts';

test('if role edits invalidate the auth token twice, the call fails without dropping the connection', async () => {
  await using folder = await temporaryFolder('herald-jwt');
  const key = `${folder.path}/key.pem`;
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  await writeFile(key, privateKey.export({ type: 'sec1', format: 'pem' }));
  const flags = [`--auth-token=jwt,priv-key=${key},sign-method=ES256`];
  await using etcd = await startEtcd({ flags });
  await etcdctl(etcd.endpoint, 'user', 'add', 'root:secret');
  await etcdctl(etcd.endpoint, 'user', 'grant-role', 'root', 'root');
  await etcdctl(etcd.endpoint, 'auth', 'enable');
  using session = new EtcdSession({
    endpoints: etcd.endpoints,
    access: { user: () => ({ username: 'root', password: 'secret' }) },
    callTimeoutMs: 30_000,
    random: () => 0,
  });
  let edits = 0;
  const read = (isEdited: boolean) =>
    session.call('reading', async (connection, untilMs) => {
      if (isEdited)
        await etcdctl(etcd.endpoint, '--user', 'root:secret', 'role', 'add', `role-${++edits}`);
      const success = [{ request_range: { key: Buffer.from('a') } }];
      return connection.call('txn', { success }, untilMs);
    });
  await read(false);
  const connection = session.connect();

  await assert.rejects(read(true), (error) => {
    assert.ok(isElectorError(error, 'ETCD_UNREACHABLE'), 'callers try again');
    assert.match(error.message, /an edit of its users or roles has voided the token/);
    return !isUnreachable(error);
  });
  assert.equal(edits, 2);
  await eventually('a new token', (note) => read(false).catch(note));
  assert.ok(session.isOpen(connection));
});
