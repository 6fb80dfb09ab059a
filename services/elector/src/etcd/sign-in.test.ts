/** Tests changes to etcd's users and passwords while a client is running, against a real etcd. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { etcdctl, startEtcd, type EtcdServer } from '@herald/testbed';
import { isElectorError } from '../errors.ts';
import { Etcd } from './etcd.ts';
import type { EtcdUser } from './sign-in.ts';

const root = 'root:secret';

let etcd: EtcdServer;
let isAuthEnabled = false;
let userCount = 0;

async function asRoot(...words: readonly string[]): Promise<void> {
  await etcdctl(etcd.endpoint, ...(isAuthEnabled ? ['--user', root] : []), ...words);
}

async function switchAuthentication(to: 'enable' | 'disable'): Promise<void> {
  await asRoot('auth', to);
  isAuthEnabled = to === 'enable';
}

async function addUser(user: EtcdUser): Promise<EtcdUser> {
  await asRoot('user', 'add', `${user.username}:${user.password}`);
  await asRoot('user', 'grant-role', user.username, 'leading');
  return user;
}

const newUser = () => addUser({ username: `user-${++userCount}`, password: 'first' });

/** The number of `Authenticate` calls that etcd has received. */
async function countSignIns(): Promise<number> {
  const metrics = await (await fetch(`${etcd.endpoint}/metrics`)).text();
  return Number(/^grpc_server_started_total\{.*"Authenticate".*\} (\d+)/m.exec(metrics)?.[1] ?? 0);
}

before(async () => {
  etcd = await startEtcd();
  await asRoot('user', 'add', root);
  await asRoot('user', 'grant-role', 'root', 'root');
  await asRoot('role', 'add', 'leading');
  await asRoot('role', 'grant-permission', '--prefix=true', 'leading', 'readwrite', 'herald/');
  await switchAuthentication('enable');
});
after(async () => {
  await etcd[Symbol.asyncDispose]();
});

function open(user?: () => EtcdUser, onUserUnneeded = (): void => undefined): Etcd {
  return new Etcd({
    endpoints: [etcd.endpoint],
    callTimeoutMs: 30_000,
    random: () => 0.99,
    onSignIn: (isNeeded) => {
      if (!isNeeded) onUserUnneeded();
    },
    ...(user && { access: { user } }),
  });
}

const read = (client: Etcd) => client.readLineage('herald/mark');

describe('etcd authentication', () => {
  test('no call fails if the password is changed in both etcd and the elector', async () => {
    let user = await newUser();
    using client = open(() => user);
    const { leaseId } = await client.grant(60);
    await read(client);

    user = { ...user, password: 'second' };
    await asRoot('user', 'delete', user.username); // with all its tokens
    await addUser(user);
    assert.equal((await client.renew({ leaseId, ttlMs: 60_000 })).ttlMs, 60_000);
    await read(client);
  });

  test('the client signs in as the newly configured user when the previous user loses its permissions', async () => {
    const former = await newUser();
    let user = former;
    using client = open(() => user);
    await read(client);

    user = await newUser();
    await asRoot('user', 'revoke-role', former.username, 'leading');
    await read(client);
  });

  test('a refused password is retried with back-off, and a new one is tried at once', async () => {
    const right = await newUser();
    let user = { ...right, password: 'wrong' };
    using client = open(() => user);
    const signInsBefore = await countSignIns();
    for (let count = 0; count < 300; count++) {
      await assert.rejects(read(client), (error) => {
        assert.ok(isElectorError(error, 'ETCD_REFUSED'));
        return error.message.includes('authentication failed');
      });
    }
    // The pause doubles from a quarter of a second up to half a minute.
    const signIns = (await countSignIns()) - signInsBefore;
    assert.ok(signIns < 15, `${signIns} sign-ins`);

    user = right;
    await read(client);
  });

  test('an invalid token is replaced once, however many calls use it', async () => {
    const user = await newUser();
    using client = open(() => user);
    await read(client);
    await asRoot('user', 'delete', user.username);
    await addUser(user);
    const signInsBefore = await countSignIns();
    await Promise.all(Array.from({ length: 50 }, () => read(client)));
    assert.equal((await countSignIns()) - signInsBefore, 1);
  });

  test('calls keep working while authentication is switched off and on, and unneeded credentials are reported', async () => {
    const user = await newUser();
    using client = open(() => user);
    await read(client);
    for (const state of ['disable', 'enable'] as const) {
      await switchAuthentication(state);
      const { leaseId } = await client.grant(60);
      await client.renew({ leaseId, ttlMs: 60_000 });
      await read(client);
    }
    await switchAuthentication('disable');
    let warnings = 0;
    using another = open(
      () => user,
      () => warnings++,
    );
    await read(another);
    assert.equal(warnings, 1);
    await switchAuthentication('enable');
    await read(another);
    assert.equal(warnings, 1);
  });

  test('without credentials, calls fail with a helpful error until authentication is switched off', async () => {
    using client = open();
    await assert.rejects(read(client), (error) => {
      assert.ok(isElectorError(error, 'ETCD_REFUSED'));
      return error.message.endsWith(
        'it asks for a user (etcd.user, --etcd-username and --etcd-password-file)',
      );
    });
    await switchAuthentication('disable');
    await read(client);
  });
});
