/** An election that a real etcd refuses does not stop the other elections of an elector. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { parseElectionName, parseNodeId } from '@herald/core';
import { etcdctl, eventually, startEtcd, type EtcdServer } from '@herald/testbed';
import { ElectorError } from '../errors.ts';
import { Etcd } from '../etcd/etcd.ts';
import { cluster, election, newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { findPlan } from './read-plan.ts';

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

const reports = parseElectionName('reports');
const names = (count: number) =>
  Array.from({ length: count }, (_, n) => parseElectionName(`${n % 2 === 0 ? 'a' : 'z'}${n}`));

/** Starts an elector in `reports` and other elections. Its etcd user has no permission for the keys of `reports`. */
async function join(prefix: string, moreCount: number) {
  const path = `${prefix}/${cluster}/`;
  const grant = (from: string, to: string) =>
    asRoot('role', 'grant-permission', 'leading', 'readwrite', path + from, path + to);
  await grant('', 'reports/');
  await grant('reports0', '~');
  const contestant = await newContestant({
    name: 'a',
    prefix,
    endpoint: server.endpoint,
    gossip: new MemoryGossip(parseNodeId('tier')),
    access: { user: () => ({ username: 'elector', password: 'secret' }) },
    moreElections: [reports, ...names(moreCount)],
  });
  const all = [...contestant.runtime.candidacies.values()];
  const refused = contestant.runtime.candidacies.get(reports);
  assert.ok(refused !== undefined);
  return {
    ...contestant,
    refused,
    areOthersLed: () => all.every((each) => each === refused || (each.isLeader() && !each.trouble)),
    allow: () => grant('reports/', 'reports0'),
  };
}

for (const count of [0, 120]) {
  test(`P1.6: a missing etcd permission blocks only the affected election out of ${count + 2}, until it is granted`, async () => {
    await using a = await join(`denied-${count}`, count);
    await eventually('the others are led', a.areOthersLed);
    assert.match(a.refused.trouble, /permission denied/);
    assert.equal(a.refused.state, 'joining');
    const { epoch } = a.candidacy;
    await a.allow();
    await eventually('it is led', () => a.refused.isLeader() && a.refused.trouble === '');
    assert.equal(a.candidacy.epoch, epoch);
  });
}

test('P1.4: a leader resigns and deletes its key when its election can no longer be read', async (t) => {
  await using a = await join('later', 0);
  await a.allow();
  await eventually('all are led', () => a.areOthersLed() && a.refused.isLeader());
  const { epoch } = a.candidacy;
  const path = `later/${cluster}/reports/`;
  // eslint-disable-next-line @typescript-eslint/unbound-method -- called with its `this`
  const original = Etcd.prototype.readKeys;
  t.mock.method(
    Etcd.prototype,
    'readKeys',
    function (this: Etcd, ...words: Parameters<Etcd['readKeys']>) {
      if (!words[1].includes(path)) return original.apply(this, words);
      return Promise.reject(new ElectorError('ETCD_REFUSED', 'Received message larger than max'));
    },
  );
  await asRoot('put', `later/${cluster}/${election}/stray`, 'begins a pass');
  await eventually(
    'its key is gone',
    async () => (await asRoot('get', '--prefix', path)).trim() === '',
  );
  assert.equal(a.refused.isLeader(), false);
  assert.match(a.refused.trouble, /larger than max/);
  await eventually('the others are led', a.areOthersLed);
  assert.equal(a.candidacy.epoch, epoch);
});

test('if etcd refuses to create the key of one election, the keys of the other elections are still created', async (t) => {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- called with its `this`
  const original = Etcd.prototype.edit;
  t.mock.method(Etcd.prototype, 'edit', function (this: Etcd, ...words: Parameters<Etcd['edit']>) {
    if (!words[0].some(({ key }) => key.key.includes('/z1/'))) return original.apply(this, words);
    return Promise.reject(new ElectorError('ETCD_REFUSED', 'permission denied'));
  });
  await using a = await join('read-only', 2);
  await eventually('another one is led', () => a.candidacy.isLeader() && !a.candidacy.trouble);
  assert.equal(a.runtime.candidacies.get(parseElectionName('z1'))?.trouble, 'permission denied');
});

describe('findPlan()', () => {
  const denied = new ElectorError('ETCD_REFUSED', 'permission denied');

  test('rejects on a timeout instead of excluding an election', async () => {
    const late = new ElectorError('ETCD_TIMEOUT', 'no answer');
    const plan = findPlan('p', names(4), (ranges) =>
      ranges.length === 0 ? Promise.resolve() : Promise.reject(ranges.length > 1 ? denied : late),
    );
    await assert.rejects(plan, late);
  });

  test('excludes a denied election, and reads all other elections in one call', async () => {
    const { calls, setAside } = await findPlan('p', names(100), (ranges) =>
      ranges.includes('p/z7/') ? Promise.reject(denied) : Promise.resolve(),
    );
    assert.deepEqual([calls.map(({ length }) => length), [...setAside.keys()]], [[99], ['z7']]);
  });
});
