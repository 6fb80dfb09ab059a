/** Founding a cluster, and ending its upgrade, on a real etcd. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { eventually, patienceMs, startEtcd } from '@herald/testbed';
import { createElector } from '../create-elector.ts';
import { Etcd } from '../etcd/etcd.ts';
import { readMark } from '../lineage/index.ts';
import { cluster, election, newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { writeFounding } from './init-cluster.ts';

const server = await startEtcd();
const { endpoint, endpoints } = server;
const etcd = new Etcd({ endpoints, access: {}, callTimeoutMs: patienceMs, random: Math.random });
after(() => {
  etcd[Symbol.dispose]();
  return server[Symbol.asyncDispose]();
});

const init = async (prefix: string, mayUpgrade = true) =>
  (await writeFounding(() => etcd, endpoints, `${prefix}/${cluster}`, mayUpgrade)).outcome;
const markOf = async (prefix: string) =>
  (await etcd.readLineage(`${prefix}/${cluster}/.lineage`)).markKey?.value ?? '';
const join = (prefix: string, insecure = true) =>
  newContestant({
    name: 'a',
    endpoint,
    prefix,
    insecure,
    gossip: new MemoryGossip(parseNodeId('a')),
  });

test('P2.4: an elector with keys writes nothing until the cluster is founded, and then leads', async () => {
  await using a = await join('new', false);
  assert.match(
    a.runtime.lineageTracker.refusal ?? '',
    /^no cluster is founded .*first check.*herald init/,
  );
  assert.deepEqual(await server.keys('new/'), []);
  assert.deepEqual([await init('new'), await init('new')], ['founded', 'exists']);
  await eventually('it leads', () => a.candidacy.isLeader());
});

test('P2.4: only init ends the upgrade from 0.12.0, and it deposes nobody', async () => {
  const { clusterId } = await etcd.readLineage('old');
  await server.ctl(
    'put',
    `old/${cluster}/.lineage`,
    JSON.stringify({ herald: 1, lineage: 0, clusterId }),
  );
  await using a = await join('old');
  assert.equal(
    (await eventually('it leads', () => a.candidacy.currentLeadership())).token.lineage,
    0,
  );
  await a.runtime.raiseLineage({ dryRun: false, knownLineage: 0, atLeast: 1 });
  const leadership = await eventually('it leads again', () => a.candidacy.currentLeadership());
  assert.equal(await init('old', false), 'exists');
  assert.doesNotMatch(await markOf('old'), /installation|lost/);

  const [, lease = ''] = (await server.ctl('lease', 'grant', '600')).split(' ');
  const older = {
    herald: 1,
    id: 'older',
    address: 'a:1',
    electorAddress: 'a:2',
    metadata: {},
    ttlSeconds: 3,
    priority: 0,
  };
  await server.ctl(
    'put',
    '--lease',
    lease,
    `old/${cluster}/other-${election}/${lease}`,
    JSON.stringify(older),
  );
  await assert.rejects(init('old'), /older runs Herald 0.12/);
  await server.ctl('lease', 'revoke', lease);
  assert.equal(await init('old'), 'upgraded');
  assert.match(await markOf('old'), /"lost":"no, but this cluster needs Herald 0.13/);
  await a.runtime.raiseLineage({ dryRun: true, knownLineage: 0, atLeast: 0 });
  assert.ok(leadership.isLeader());
});

test('P2.4: init accepts no loss', async () => {
  await server.ctl('put', `lost/${cluster}/.lineage`, '{"herald":1,"lineage":0,"clusterId":"1"}');
  await assert.rejects(init('lost'), /history was lost/);
  assert.equal(readMark(await markOf('lost'))?.clusterId, '1');
});

test('P2.8: a stray elector that has founded its own etcd refuses when it hears of the living leader', async () => {
  const options = {
    elections: ['a'],
    etcd: endpoint,
    insecure: true,
    listen: '127.0.0.1:0',
    ttlSeconds: 60,
    handleSignals: false,
  };
  await using strayEtcd = await startEtcd();
  await server.advance(10);
  await using right = await createElector({ ...options, id: 'right' });
  const leadership = await eventually('the right one leads', () =>
    right.election('a').currentLeadership(),
  );
  await strayEtcd.ctl('put', 'herald/default/.lineage.stamp', String(leadership.token.lineage + 9));
  await using stray = await createElector({ ...options, id: 'stray', etcd: strayEtcd.endpoint });
  await eventually('the stray one leads', () => stray.election('a').isLeader());
  stray.member.introduce([right.member.address]);
  await eventually('it refuses', () => stray.election('a').state === 'refusing');
  assert.ok(leadership.isLeader());
});
