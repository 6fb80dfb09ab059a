/** How an elector at rest learns of etcd's alarms, and what its question may cost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runtimeOf } from '#src/candidacy';
import { costOf } from './cost.ts';
import { refusal } from './etcd-model/refusals.ts';
import { lost } from './network.ts';
import { candidacyOf, join } from './scene.ts';
import { World, type WorldOptions } from './world.ts';

const noSpace = 'memberID:1 alarm:NOSPACE ';
const corrupt = 'memberID:1 alarm:CORRUPT ';

async function start(options: WorldOptions = {}) {
  const world = new World(options);
  const a = await join(world, 'a');
  const { model } = world.etcd;
  const status = model.status.bind(model);
  const etcd = { errors: [noSpace], isHidden: false, questions: 0 };
  model.status = (...args) => {
    etcd.questions++;
    if (etcd.isHidden) throw refusal('permissionDenied');
    return { ...status(...args), errors: etcd.errors };
  };
  const reportsFullAfter = async (ms: number): Promise<boolean> => {
    await world.run(ms);
    return runtimeOf(candidacyOf(a)).conditions.find('ETCD_FULL') !== undefined;
  };
  return { world, a, etcd, reportsFullAfter };
}

test('K9: ETCD_FULL follows the alarm NOSPACE and no other error, while the leader keeps leading', async () => {
  const { a, etcd, reportsFullAfter } = await start();
  const { epoch } = candidacyOf(a);
  assert.equal(await reportsFullAfter(10_100), true);
  etcd.errors = ['etcdserver: no leader'];
  assert.equal(await reportsFullAfter(10_100), false);
  assert.deepEqual([candidacyOf(a).isLeader(), candidacyOf(a).epoch], [true, epoch]);
});

test('K9: ETCD_REFUSED names the alarm CORRUPT while it stands, and the leader keeps leading', async () => {
  const { a, etcd, reportsFullAfter } = await start();
  const { epoch } = candidacyOf(a);
  const { conditions } = runtimeOf(candidacyOf(a));
  etcd.errors = [corrupt];
  assert.equal(await reportsFullAfter(10_100), false);
  assert.match(conditions.find('ETCD_REFUSED')?.text ?? '', /alarm CORRUPT/);
  etcd.errors = [noSpace, 'etcdserver: no leader'];
  assert.equal(await reportsFullAfter(1_100), true);
  assert.equal(conditions.find('ETCD_REFUSED'), undefined);
  assert.deepEqual([candidacyOf(a).isLeader(), candidacyOf(a).epoch], [true, epoch]);
});

test('P6.1: an elector asks every second while an alarm stands, and otherwise every 10 s', async () => {
  const { etcd, reportsFullAfter, world } = await start();
  await world.run(15_500);
  assert.equal(etcd.questions, 6);
  etcd.errors = ['etcdserver: no leader'];
  assert.equal(await reportsFullAfter(1_000), false);
  await world.run(20_000);
  assert.equal(etcd.questions, 9);
});

test('K9: a lost question changes neither ETCD_FULL nor the connection', async () => {
  const { a, reportsFullAfter, world } = await start();
  await world.run(10_100);
  a.network.disturb(({ method }) => (method === 'status' ? lost : undefined));
  assert.equal((await costOf(world, 25_000)).dials, 0);
  assert.equal(await reportsFullAfter(0), true);
});

test('K9: a paused elector learns of a full etcd after its token has become invalid', async () => {
  const options = { password: 'old', etcd: { checksTokenOnStatus: true } };
  const { a, reportsFullAfter, world } = await start(options);
  void a.life.runtime?.pause();
  await world.run(1_000);
  world.etcd.model.setPassword((world.password = 'new'));
  assert.equal(await reportsFullAfter(20_000), true);
});

test('P6.1: an etcd that hides its status is not asked', async () => {
  const { etcd, world } = await start({ password: 'secret', etcd: { isStatusForRoot: true } });
  await world.run(25_000);
  assert.equal(etcd.questions, 0);
});

test('K9: ETCD_FULL ends if etcd begins to hide its status, because no answer could end it later', async () => {
  const { etcd, reportsFullAfter } = await start();
  assert.equal(await reportsFullAfter(10_100), true);
  etcd.isHidden = true;
  assert.equal(await reportsFullAfter(30_000), false);
  assert.equal(etcd.questions, 2);
});
