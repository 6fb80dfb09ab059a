/**
 * Tests a real etcd that loses its history while all electors are down. The loss is detected from etcd itself, from
 * gossip or from a state folder. Fencing tokens must never repeat, because the fenced resource remembers them.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { eventually, temporaryFolder } from '@herald/testbed';
import { compareTokens, type FencingToken } from '../guard/fence.ts';
import type { Contestant } from '../test-support/contest.ts';
import { Scene } from '../test-support/lineage-scene.ts';
import { processClock } from '../time/clock.ts';
import { stampAt } from './stamp.ts';

let folder: string;
before(async () => {
  folder = (await temporaryFolder('herald-state')).path;
});

function tokenOf({ candidacy }: Contestant): FencingToken {
  const token = candidacy.currentLeadership()?.token;
  assert.ok(token !== undefined);
  return token;
}

/** Stops all electors, and rolls etcd's disks back to before the last leadership. Returns that leadership's token. */
async function rollBack(scene: Scene, ending?: Parameters<Scene['endAll']>[0]) {
  await scene.leader();
  const disk = await scene.etcd.copyDisks();
  await scene.etcd.advance(20);
  await scene.stepDownPast(scene.version.epoch + 20n);
  const last = tokenOf(await scene.leader());
  await scene.endAll(ending);
  await scene.etcd.setBackDisks(disk);
  await eventually('the next second', () => stampAt(processClock.dayMs()) > last.lineage);
  return last;
}

/** Raises the lineage, and checks that the next leader's fencing token is higher than `last`. */
async function raiseAndCheckToken(scene: Scene, by: Contestant, last: FencingToken): Promise<void> {
  assert.ok((await scene.raise(by)).raisedTo > last.lineage);
  assert.ok(compareTokens(tokenOf(await scene.leader()), last) > 0);
}

describe('P2: etcd lost its history while no elector ran', { concurrency: 3 }, () => {
  test('an elector without saved state refuses an etcd that was restored with the same flags', async () => {
    await using scene = await Scene.start();
    await scene.join('a');
    await scene.leader();
    await scene.etcd.advance(20);
    const snapshot = await scene.etcd.snapshot();
    await scene.stepDownPast(scene.version.epoch + 20n);
    const last = tokenOf(await scene.leader());
    await scene.endAll();
    await scene.etcd.restore(snapshot, 'first');

    const b = await scene.join('b');
    await scene.untilAllRefuse(/it was restored from a backup/);
    await raiseAndCheckToken(scene, b, last);
    // An elector that starts later accepts the raised lineage.
    await scene.endAll();
    await scene.join('c');
    assert.ok(tokenOf(await scene.leader()).lineage > last.lineage);
  });

  test('an elector with a state folder detects a rolled-back etcd disk, and makes the other electors refuse etcd too', async () => {
    await using scene = await Scene.start();
    const state = join(folder, 'set-back');
    await scene.join('a', { state });
    await scene.join('b', { state });
    const last = await rollBack(scene);

    const c = await scene.join('c', { state });
    await scene.untilAllRefuse(/its revision went back from \d+ to \d+/);
    await scene.join('d');
    await scene.untilAllRefuse(/its revision went back from \d+ to \d+/);
    await raiseAndCheckToken(scene, c, last);
  });

  test('an elector detects a rolled-back etcd disk from gossiped records alone', async () => {
    await using scene = await Scene.start();
    await scene.join('a');
    const last = await rollBack(scene, { keepTier: true });
    const b = await scene.join('b');
    await scene.untilAllRefuse(/the members know of revision/);
    await raiseAndCheckToken(scene, b, last);
  });

  test('after an undetectable rollback, the next fencing token is higher all the same', async () => {
    await using scene = await Scene.start();
    await scene.join('a');
    const last = await rollBack(scene);
    await scene.join('b');
    const next = tokenOf(await scene.leader());
    assert.ok(next.epoch < last.epoch && compareTokens(next, last) > 0);
  });

  test('a wiped etcd is still refused after all electors restart', async () => {
    await using scene = await Scene.start();
    await scene.join('a');
    await scene.etcd.advance(20);
    const last = tokenOf(await scene.leader());
    await scene.etcd.wipe();
    await scene.untilAllRefuse(/its marker key is gone/);
    await eventually('it is written down', async () => {
      const marks = await scene.etcd.keys('herald/test/.lineage');
      return marks.some(({ value }) => value.includes('its marker key is gone'));
    });
    await scene.endAll();
    const b = await scene.join('b');
    await scene.untilAllRefuse(/its marker key is gone/);
    await raiseAndCheckToken(scene, b, last);
  });
});
