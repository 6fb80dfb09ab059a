/** The password file of a command, against a real etcd. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { lockFile, needsLinux, startEtcd, startHerald, temporaryFolder } from '@herald/testbed';
import { KeyFiles } from '@herald/wire';
import { Etcd } from '../etcd/etcd.ts';
import { etcdAccess } from './etcd-files.ts';

const user = { username: 'herald', password: 'secret' };
const skip = needsLinux('the locks of file servers');

test('a password file that stalls prevents neither a sign-in nor an exit', { skip }, async () => {
  await using folder = await temporaryFolder('herald-password');
  await using etcd = await startEtcd();
  await etcd.admitOnly(user, 'herald/');
  const password = join(folder.path, 'password');
  writeFileSync(password, user.password);
  await using elector = startHerald([
    ...[
      'elector',
      '--id',
      'a',
      '--insecure',
      '--check',
      'off',
      '--election',
      'a',
      '--listen',
      '127.0.0.1:0',
    ],
    ...['--etcd', etcd.endpoint, '--etcd-username', 'herald', '--etcd-password-file', password],
  ]);
  await elector.logged('leadership started');
  using keys = new KeyFiles({ etcd: { password } });
  await using lock = await lockFile(password);
  elector.signal('SIGHUP');
  await lock.met();

  const access = etcdAccess({ etcdUsername: user.username }, keys);
  using client = new Etcd({
    endpoints: etcd.endpoints,
    access,
    callTimeoutMs: 20_000,
    random: () => 0,
  });
  await client.grant(60);
  elector.signal('SIGTERM');
  assert.equal(await elector.ended(), 0);
});
