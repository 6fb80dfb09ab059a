/** The choices in docs/SETUP.md that its samples do not take: members of etcd with host names, and an etcd that one already has. */
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { ownNetwork, runHerald, startHerald, startProgram, temporaryFolder } from '@herald/testbed';
import { documents } from '../../scripts/documents.mjs';

const network = ownNetwork();
const { blocks } = documents.find(({ path }) => path === 'docs/SETUP.md');
const names = ['etcd-1.test', 'etcd-2.test', 'etcd-3.test'];

it('an elector leads at an etcd whose members have host names, and whose CA is not from its own keys', async (t) => {
  const folder = await temporaryFolder('herald-setup');
  const programs = [];
  t.after(async () => {
    for (const each of [...programs, folder]) await each[Symbol.asyncDispose]();
  });
  const [etcdKeys, keys] = ['keys', 'own-keys'].map((name) => join(folder.path, name));
  const certs = async (...flags) => {
    const { exit, stderr } = await runHerald(['certs', '--cluster', 'prod', ...flags]);
    assert.equal(exit, 0, stderr);
  };
  await certs('--out', etcdKeys, ...names.flatMap((name) => ['--etcd', name]));
  writeFileSync(join(folder.path, 'etcd.sh'), blocks.find(({ file }) => file === 'etcd.sh').text);
  const cluster = names.map((name) => `${name}=https://${name}:2380`).join();
  const env = { ...process.env, ETCD_INITIAL_CLUSTER: cluster };
  const machines = [];
  for (const name of names) machines.push(await network.machine(name));
  for (const on of machines) {
    programs.push(startProgram(['sh', 'etcd.sh', on.name], { on, env, cwd: folder.path }));
  }

  await certs('--out', keys);
  for (const file of ['etcd-ca.pem', 'etcd.pem', 'etcd.key']) {
    copyFileSync(join(etcdKeys, 'elector', file), join(keys, 'elector', file));
  }
  const elector = startHerald(
    [
      ...['elector', '--election', 'payments', '--check', 'off', '--advertise', 'own-address'],
      ...['--keys', join(keys, 'elector'), '--etcd-wait', '2m'],
      ...names.flatMap((name) => ['--etcd', `https://${name}:2379`]),
    ],
    { HERALD_INSECURE: '' },
  );
  programs.unshift(elector);
  await elector.logged('leadership started');
});
