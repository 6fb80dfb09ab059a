/** Restores of a real etcd whose evidence fades: the revision catches up, or the new log makes up its surplus. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createLogger } from '@herald/program/log';
import { takeFreePorts } from '@herald/testbed';
import { Conditions } from '@herald/wire';
import { ElectorError } from '../errors.ts';
import { Etcd } from '../etcd/etcd.ts';
import { compareTokens, type FencingToken } from '../guard/fence.ts';
import { order, Scene } from '../test-support/lineage-scene.ts';

const markKey = 'herald/test/.lineage';

async function leadingToken(scene: Scene): Promise<FencingToken> {
  const token = (await scene.leader()).candidacy.currentLeadership()?.token;
  assert.ok(token !== undefined);
  return token;
}

/** Each call is an entry in raft's log without a revision. */
async function makeUpSurplus(scene: Scene): Promise<void> {
  for (let count = 0; count < 40; count++) await scene.etcd.ctl('alarm', 'list');
}

/** The next attempt to settle a doubt fails after `happen` is done, and so do those that overlap with it. */
function betweenReads(t: TestContext, happen: () => Promise<void>): void {
  let happening: Promise<void> | undefined;
  const fail = async (): Promise<never> => {
    await (happening ??= happen());
    mock.restore();
    throw new ElectorError('ETCD_TIMEOUT', 'no answer');
  };
  const { mock } = t.mock.method(Etcd.prototype, 'readLineageThroughLog', fail);
}

test('P2.4: a disk that was rolled back is refused although its revision catches up between the two reads', async (t) => {
  await using scene = await Scene.start();
  await scene.join('a');
  await scene.leader();
  const disk = await scene.etcd.copyDisks();
  await scene.etcd.advance(20);
  await scene.stepDownPast(scene.version.epoch + 20n);
  const { epoch } = scene.version;
  betweenReads(t, () => scene.etcd.advance(100));
  await scene.etcd.setBackDisks(disk);
  await scene.untilAllRefuse(/the write of revision \d+ is missing/);
  assert.ok(scene.version.epoch < epoch + 50n, 'nobody has led on the etcd that caught up');
});

test('P2.4: a restore is refused although its log makes up the surplus between the two reads', async (t) => {
  await using scene = await Scene.start();
  await scene.join('a');
  await scene.leader();
  await scene.etcd.advance(20);
  const snapshot = await scene.etcd.snapshot();
  await scene.endAll();
  await scene.etcd.restore(snapshot, 'first');
  betweenReads(t, () => makeUpSurplus(scene));
  await scene.join('b');
  await scene.untilAllRefuse(/it was restored from a backup/);
});

for (const way of ['a new token', 'the same flags'] as const) {
  test(`P2.4: the documented restore under ${way} repeats no token, without hint, member or state folder`, async () => {
    await using scene = await Scene.start();
    await scene.join('a');
    await scene.leader();
    await scene.endAll();
    const snapshot = await scene.etcd.snapshot();
    await scene.join('a');
    await scene.stepDownPast((await leadingToken(scene)).epoch);
    let last = await leadingToken(scene);
    // The second time, the backup does not know the lineage of the first.
    for (const minute of [29_000_000, 29_000_001]) {
      await scene.endAll();
      await scene.etcd.restore(snapshot, way === 'a new token' ? `restored-${minute}` : 'first');
      await makeUpSurplus(scene);
      if (way === 'the same flags') await scene.etcd.ctl('put', markKey, 'restored');
      const { runtime } = await scene.join('b');
      await scene.untilAllRefuse(
        way === 'a new token' ? /marked by cluster/ : /that Herald did not write/,
      );
      await runtime.raiseLineage({ ...order, atLeast: minute });
      const next = await leadingToken(scene);
      assert.ok(compareTokens(next, last) > 0);
      last = next;
    }
  });
}

test('P2.4: an elector warns once if etcd refuses Status, and not otherwise', async () => {
  await using scene = await Scene.start();
  const user = { username: 'herald', password: 'secret' };
  await scene.etcd.admitOnly(user, 'herald/');
  const lines: string[] = [];
  const destination = { write: (line: string) => void lines.push(line) };
  const logger = createLogger({ name: 'test', level: 'warn', destination });
  const lapsed: string[] = [];
  const conditions = new Conditions({
    logger,
    nowMs: () => 0,
    warn: (_, text) => lapsed.push(text),
  });
  await scene.join('a', { conditions, logger, access: { user: () => user } });
  await scene.stepDownPast((await leadingToken(scene)).epoch);
  // The mark has a surplus exactly if this release answers Status.
  const mark = await scene.etcd.ctl('get', markKey);
  const warnings = lines.filter((line) => line.includes('etcd refuses Status'));
  assert.equal(warnings.length, mark.includes('surplus') ? 0 : 1);
  assert.equal(lapsed.length, warnings.length);
});

test('P2: after the lineage was raised, no revision of the lost history counts for an elector that ran through it', async () => {
  await using scene = await Scene.start();
  const a = await scene.join('a');
  await scene.leader();
  const snapshot = await scene.etcd.snapshot();
  await scene.etcd.advance(100);
  // Its last epoch, and the last deletion that it has seen, are far ahead of the snapshot.
  await scene.stepDownPast(100n);
  await scene.etcd.restore(snapshot);
  await scene.untilAllRefuse(/it belongs to cluster|marked by/);
  await scene.raise(a);
  await scene.leader();
  const { epoch } = a.candidacy;
  assert.ok(epoch < 100n, `it waited for etcd to reach its former epoch, and has ${epoch}`);

  await scene.stepDownPast(epoch);
  const raised = scene.gossip.published.filter(({ version }) => version.lineage === 1);
  assert.ok(raised.some(({ kind }) => kind === 'vacancy'));
  assert.ok(raised.every(({ version }) => version.sequence < 100n));
});

test('a raise succeeds at an elector that has dead endpoints, wherever it is in its list', async () => {
  await using scene = await Scene.start();
  const moreEndpoints = (await takeFreePorts(6)).map((port) => `http://127.0.0.1:${port}`);
  const a = await scene.join('a', { moreEndpoints, random: () => 0 });
  await scene.leader();
  await scene.etcd.restore(await scene.etcd.snapshot());
  await scene.untilAllRefuse(/it belongs to cluster|marked by/);
  // Each of its own reads at the living endpoint sends it on to the dead ones.
  assert.equal((await scene.raise(a)).raisedTo, 1);
  await scene.leader();
});
