/** Tests stale reads by replaying earlier responses of a real, healthy etcd. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { eventually } from '@herald/testbed';
import { Etcd, type KeysRead } from '../etcd/etcd.ts';
import { order, Scene } from '../test-support/lineage-scene.ts';
import { readMark } from './judge.ts';

const markKey = 'herald/test/.lineage';

/** Records the reads of all electors, and lets a test replay one as the next result of `readKeys` or `readLineage`. */
function interceptReads(t: TestContext) {
  const readKeys = t.mock.method(Etcd.prototype, 'readKeys');
  const readLineage = t.mock.method(Etcd.prototype, 'readLineage');
  return {
    first: async (): Promise<KeysRead> => {
      const read = await readKeys.mock.calls[0]?.result;
      assert.ok(read !== undefined);
      return read;
    },
    nextOfKeys: (stale: KeysRead): void => {
      readKeys.mock.mockImplementationOnce(() => Promise.resolve(stale));
    },
    nextOfMark: (stale: KeysRead): void => {
      readLineage.mock.mockImplementationOnce(() => Promise.resolve(stale));
    },
  };
}

async function assertHealthy(scene: Scene, lineage: number): Promise<void> {
  await scene.stepDownPast((await scene.leader()).candidacy.epoch);
  const [stored] = await scene.etcd.keys(markKey);
  const mark = readMark(stored?.value ?? '');
  assert.deepEqual([mark?.lineage, mark?.lost], [lineage, undefined]);
}

test('P2.4: a stale read is not mistaken for data loss in etcd', async (t) => {
  await using scene = await Scene.start();
  const reads = interceptReads(t);
  const a = await scene.join('a');
  await scene.leader();
  const stale = await reads.first();

  await t.test(
    'a stale read with a lower revision is tolerated, even after a compaction',
    async () => {
      reads.nextOfKeys(stale);
      await assertHealthy(scene, 0);
      await scene.etcd.advance(1);
      const { revision } = await a.runtime.raiseLineage({ ...order, dryRun: true });
      await scene.etcd.ctl('compact', revision.toString());
      reads.nextOfKeys(stale);
      await assertHealthy(scene, 0);
    },
  );

  await t.test(
    'a stale read does not make raiseLineage() raise the lineage, even if it predates the lineage key',
    async () => {
      for (const read of [stale, { ...stale, revision: 1n, markKey: undefined }]) {
        reads.nextOfMark(read);
        assert.equal((await a.runtime.raiseLineage(order)).outcome, 'not-needed');
      }
    },
  );

  await t.test(
    'a starting elector tolerates a stale read that is older than the gossiped records',
    async () => {
      await scene.endAll({ keepTier: true });
      reads.nextOfMark(stale);
      reads.nextOfKeys(stale);
      await scene.join('b');
      await assertHealthy(scene, 0);
    },
  );

  await t.test('a stale read from before the lineage was raised is tolerated', async () => {
    await (await scene.leader()).runtime.raiseLineage({ ...order, atLeast: 4e9 });
    await eventually('the tier is at the new lineage', () => scene.version.lineage === 4e9);
    reads.nextOfKeys(stale);
    await assertHealthy(scene, 4e9);
  });
});

test('readLineageThroughLog() adds one Raft log entry, and leaves the revision unchanged', async (t) => {
  await using scene = await Scene.start();
  const reading = t.mock.method(Etcd.prototype, 'readLineage');
  const { candidacy } = await scene.join('a', { ttlSeconds: 60 });
  await eventually('it leads', () => candidacy.isLeader());
  const etcd = reading.mock.calls[0]?.this as Etcd;
  const before = await etcd.readRaftLog();
  assert.ok(before !== undefined);
  await etcd.readLineageThroughLog(markKey);
  assert.deepEqual(await etcd.readRaftLog(), { ...before, index: before.index + 1n });
});
