/** `herald certs` writes many folders. A party that is given the wrong one learns which it has, and which it needs. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createClient } from '@herald/client';
import { runHere } from '@herald/program/test-support';
import { temporaryFolder } from '@herald/testbed';
import { createElector } from './index.ts';
import { createProgram } from './program.ts';

test('a wrong folder of keys is named for what it is', async () => {
  await using folder = await temporaryFolder('herald-keys');
  await runHere(createProgram(), [
    'certs',
    '--out',
    folder.path,
    '--cluster',
    'prod',
    '--etcd',
    'etcd-1',
  ]);
  const refusedWith = (text: string) => ({
    code: 'INVALID_ARGUMENT',
    message: new RegExp(`${text}$`),
  });
  const elect = (name: string) =>
    createElector({ elections: ['a'], keys: join(folder.path, name) });

  for (const role of ['client', 'node', 'operator']) {
    const text = `no signing.key, because it holds the keys of the role ${role}; give the folder of an elector`;
    await assert.rejects(elect(role), refusedWith(text));
  }
  for (const [name, content] of [
    ['.', 'a folder for each role'],
    ['authority', 'the keys of the CAs'],
    ['etcd-1', 'the keys of a member of etcd'],
  ] as const) {
    const text = `because it holds ${content}; give the folder of an elector`;
    await assert.rejects(elect(name), refusedWith(text));
    assert.throws(
      () => createClient({ election: 'a', seeds: ['127.0.0.1:1'], keys: join(folder.path, name) }),
      refusedWith(`${text}, node, client or operator`),
    );
  }

  const { exit, stderr } = await runHere(createProgram(), [
    'elector',
    '--election',
    'a',
    '--no-insecure',
    '--keys',
    join(folder.path, 'client'),
  ]);
  assert.equal(exit, 2);
  assert.match(stderr, /--keys: .* the role client; give the folder of an elector$/m);

  // The right folder is not called a wrong one if it has lost a file.
  await rm(join(folder.path, 'elector', 'signing.key'));
  await assert.rejects(
    elect('elector'),
    refusedWith('no signing.key; give a folder written by .*'),
  );
});
