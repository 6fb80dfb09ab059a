/** An etcd user that lacks a part of the documented permission, on a real etcd. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { etcdctl, eventually, startEtcd, type EtcdServer } from '@herald/testbed';
import { runtimeOf } from '../candidacy.ts';
import { cluster, newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';

let server: EtcdServer;
const asRoot = (...words: string[]) => etcdctl(server.endpoint, '--user', 'root:root', ...words);

before(async () => {
  server = await startEtcd({ flags: ['--bcrypt-cost=4'] });
  for (const command of [
    'user add root:root',
    'user grant-role root root',
    'user add elector:secret',
    'role add leading',
    'user grant-role elector leading',
    'auth enable',
  ]) {
    await etcdctl(server.endpoint, ...command.split(' '));
  }
});
after(async () => {
  await server[Symbol.asyncDispose]();
});

const role = (change: string, ...words: string[]) =>
  asRoot('role', `${change}-permission`, 'leading', ...words);

/** These versions do not check a nested transaction, unless a distribution has patched them. */
function mayAllowAnyWrite(): boolean {
  const [, minor = 0, patch = 0] = server.version.split('.').map(Number);
  return patch < ({ 4: 42, 5: 28, 6: 9 }[minor] ?? 0);
}

for (const left of ['read', 'write']) {
  test(`a user that may only ${left} one election leads none and reports why, until that is corrected`, async (t) => {
    const path = `${left}/${cluster}/`;
    const ofReports = [`${path}reports/`, `${path}reports0`];
    await role('grant', 'readwrite', path, `${path}reports/`);
    await role('grant', 'readwrite', `${path}reports0`, `${path}~`);
    await role('grant', left, ...ofReports);
    await using a = await newContestant({
      name: 'a',
      prefix: left,
      endpoint: server.endpoint,
      gossip: new MemoryGossip(parseNodeId('tier')),
      access: { user: () => ({ username: 'elector', password: 'secret' }) },
      moreElections: ['reports'],
    });
    const all = [...a.runtime.candidacies.values()];
    const findRefusal = () =>
      runtimeOf(a.candidacy)
        .conditions.list()
        .find(({ code }) => code === 'ETCD_REFUSED');
    await eventually('the condition', () => findRefusal() ?? all.every((each) => each.isLeader()));
    const refusal = findRefusal();
    if (refusal === undefined) {
      assert.ok(left === 'read' && mayAllowAnyWrite(), `it leads on etcd ${server.version}`);
      t.diagnostic(`etcd ${server.version} has accepted the write without the permission`);
      return;
    }
    assert.match(refusal.text, /permission denied/);
    assert.match(refusal.remedy, /has to allow all keys under --prefix/);
    assert.ok(all.every((each) => !each.isLeader()));
    await role('grant', 'readwrite', ...ofReports);
    await eventually('all are led', () => all.every((each) => each.isLeader() && !each.trouble));
  });
}
