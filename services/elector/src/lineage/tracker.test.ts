/**
 * Tests electors against a real etcd that is wiped, replaced, or restored from a snapshot. They must refuse that etcd,
 * suggest the recovery command, and resume once it has run. Gossiped versions must never decrease.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { compareVersions, parseNodeId, type LeaderRecord } from '@herald/core';
import { eventually, startEtcd, TcpProxy } from '@herald/testbed';
import { election } from '../test-support/contest.ts';
import { order, Scene } from '../test-support/lineage-scene.ts';
import { checkOneLeader } from '../test-support/watchful.ts';

const claimOf = (lineage: number, epoch: bigint): LeaderRecord => ({
  kind: 'leader',
  election,
  issuer: parseNodeId('z'),
  validityMs: 1_000,
  version: { lineage, epoch, sequence: epoch, renewal: 0 },
  leader: { id: parseNodeId('z'), address: '10.0.0.9:1', metadata: {} },
});

describe('P2: history lost', { concurrency: 3 }, () => {
  for (const [what, token] of [
    ['another cluster id', 'restored'],
    ['the same cluster id', 'first'],
  ] as const) {
    test(`a snapshot that is restored under ${what} is refused until the lineage is raised`, async () => {
      await using scene = await Scene.start();
      const [a, b] = [await scene.join('a'), await scene.join('b')];
      await using watch = checkOneLeader(scene.all);
      await scene.leader();
      const snapshot = await scene.etcd.snapshot();
      // Far more revisions than electors use up after the restore, even if they lose leases.
      await scene.etcd.advance(100);
      await scene.stepDownPast(scene.version.epoch + 100n);
      const before = scene.version;
      await scene.etcd.restore(snapshot, token);
      await scene.untilAllRefuse(
        // An elector that was already running may notice the lower revision before the restarted Raft log.
        token === 'first'
          ? /restored from a backup|revision went back/
          : /it belongs to cluster|marked by/,
      );
      assert.ok(compareVersions(scene.version, before) >= 0);

      const raised = await scene.raise(a);
      assert.equal(raised.outcome, 'raised');
      assert.ok(raised.raisedTo > before.lineage);
      const next = await scene.leader();
      await eventually('the tier knows', () => scene.version.lineage >= raised.raisedTo);
      assert.ok(next.candidacy.version!.lineage >= raised.raisedTo);
      assert.ok(next.candidacy.epoch < before.epoch, 'the epoch is lower, the lineage decides');
      await eventually('the other is a candidate too', () =>
        [a, b].every((each) => each.candidacy.state !== 'refusing'),
      );
      scene.assertForwardOnly();
      assert.equal(watch.overlaps, 0);
      // A second command finds nothing to do.
      const again = await b.runtime.raiseLineage(order);
      assert.deepEqual([again.outcome, again.raisedTo], ['not-needed', 0]);
    });
  }

  test('a wiped etcd is refused by running electors, and by those that start later', async () => {
    await using scene = await Scene.start();
    await scene.join('a');
    await scene.leader();
    await eventually('the tier knows', () => scene.gossip.held(election) !== undefined);
    await scene.etcd.wipe();
    // Advance etcd's revision beyond the gossiped revision before the next elector starts.
    await scene.etcd.advance(40);
    await scene.untilAllRefuse(/its marker key is gone|revision went back|no mark/);
    const late = await scene.join('late');
    await scene.untilAllRefuse(/mark|revision/);
    assert.equal((await scene.raise(late)).outcome, 'raised');
    await scene.leader();
    scene.assertForwardOnly();
  });

  test('an elector that started on an empty etcd stops leading when gossip delivers a higher revision', async () => {
    await using scene = await Scene.start();
    const a = await scene.join('a');
    await scene.leader();
    scene.gossip.publish(claimOf(a.candidacy.version!.lineage, 1_000_000n));
    await scene.untilAllRefuse(/the members know of revision 1000000, but etcd is only at/);
    assert.match(scene.gossip.describe(election), /^leader \d+\.1000000\.1000000\.0 z$/);
    await scene.raise(a);
    await scene.leader();
    await eventually('the tier follows', () => scene.gossip.describe(election).endsWith(' a'));
    scene.assertForwardOnly();
  });

  test('raising the lineage picks a value above every lineage known from gossip or from the request', async () => {
    await using scene = await Scene.start();
    scene.gossip.publish(claimOf(4e9, 9n));
    const a = await scene.join('a');
    await scene.untilAllRefuse(/it has no marker key, but the members know version 4000000000\.9/);
    const known = await a.runtime.raiseLineage({ ...order, dryRun: true, knownLineage: 4e9 + 2 });
    assert.deepEqual([known.tierLineage, known.raisedTo], [4e9 + 2, 4e9 + 3]);
    assert.equal((await scene.raise(a)).raisedTo, 4e9 + 1);
    await scene.leader();
    assert.equal(a.candidacy.version?.lineage, 4e9 + 1);
  });

  test('an etcd that lost data stays refused even after its revision has caught up', async () => {
    await using scene = await Scene.start();
    const a = await scene.join('a');
    await scene.leader();
    const { revision } = await a.runtime.raiseLineage({ ...order, dryRun: true });
    scene.gossip.publish(claimOf(a.candidacy.version!.lineage, revision + 10n));
    await scene.untilAllRefuse(/the members know of revision/);
    await scene.etcd.advance(20);
    const look = await a.runtime.raiseLineage({ ...order, dryRun: true });
    assert.ok(look.revision > revision + 10n);
    assert.match(look.trouble, /the members know of revision/);
    assert.equal(a.candidacy.state, 'refusing');
  });
});

describe('raising the lineage', { concurrency: 3 }, () => {
  test("is refused while the last leader's record is valid, and the response names that leader", async () => {
    await using scene = await Scene.start();
    const { leader, ...claim } = claimOf(1, 9n) as Extract<LeaderRecord, { kind: 'leader' }>;
    scene.gossip.publish({ ...claim, leader, validityMs: 86_400_000 });
    const a = await scene.join('a');
    await scene.untilAllRefuse(/no mark/);
    const { outcome, waitFor, waitMs } = await a.runtime.raiseLineage(order);
    assert.equal(outcome, 'leader-lives');
    assert.equal(waitFor, 'z may lead payments (version 1.9.9.0)');
    assert.ok(waitMs > 86_000_000);
    scene.gossip.publish({
      ...claim,
      leader,
      version: { ...claim.version, renewal: 1 },
      validityMs: 1,
    });
    assert.equal((await scene.raise(a)).outcome, 'raised');
  });

  test('changes nothing if no history was lost, or in a dry run', async () => {
    await using scene = await Scene.start();
    const a = await scene.join('a');
    await scene.leader();
    const outcomeOf = async (wish: Partial<typeof order>): Promise<string> =>
      (await a.runtime.raiseLineage({ ...order, ...wish })).outcome;
    assert.equal(await outcomeOf({}), 'not-needed');
    assert.equal(await outcomeOf({ dryRun: true, atLeast: 4e9 }), 'would-raise');
    assert.ok(a.candidacy.isLeader());
    assert.equal(a.runtime.lineageTracker.lineage, 0);
  });

  test('on a healthy etcd moves the leadership to the new lineage without overlapping leaders', async () => {
    await using scene = await Scene.start();
    const [a] = [await scene.join('a'), await scene.join('b')];
    await using watch = checkOneLeader(scene.all);
    await scene.leader();
    const { outcome, raisedTo } = await a.runtime.raiseLineage({ ...order, atLeast: 4e9 });
    assert.deepEqual([outcome, raisedTo], ['raised', 4e9]);
    await eventually('somebody leads in it', () =>
      scene.all.some(({ candidacy }) => candidacy.version?.lineage === 4e9),
    );
    assert.equal(watch.overlaps, 0);
    scene.assertForwardOnly();
  });

  test('does not disturb a healthy leader whose endpoint list includes a different etcd cluster', async () => {
    await using scene = await Scene.start();
    await using other = await startEtcd();
    await using slow = await TcpProxy.start(scene.etcd.endpoint);
    const endpoints = { endpoint: slow.endpoint, moreEndpoints: [other.endpoint] };
    const a = await scene.join('a', { ...endpoints, random: () => 0, ttlSeconds: 60 });
    const { epoch } = (await scene.leader()).candidacy;
    slow.set({ kind: 'delay', delayMs: 100 });
    assert.equal((await a.runtime.raiseLineage(order)).outcome, 'not-needed');
    assert.deepEqual([a.candidacy.isLeader(), a.candidacy.epoch], [true, epoch]);
  });

  test('succeeds only once if two requests arrive together', async () => {
    await using scene = await Scene.start();
    scene.gossip.publish(claimOf(0, 1_000n));
    const [a, b] = [await scene.join('a'), await scene.join('b')];
    await scene.untilAllRefuse(/no mark/);
    await eventually(
      'no leader can live',
      async () => {
        const { outcome } = await a.runtime.raiseLineage({ ...order, dryRun: true });
        return outcome === 'would-raise';
      },
      { pollMs: 500 },
    );
    const settled = await Promise.allSettled(
      [a, b].map((each) => each.runtime.raiseLineage(order)),
    );
    const raised = settled.filter(
      (each) => each.status === 'fulfilled' && each.value.outcome === 'raised',
    );
    assert.equal(
      raised.length,
      1,
      JSON.stringify(settled, (_, value: unknown) => String(value)),
    );
    await scene.leader();
    assert.ok(scene.all.some(({ runtime }) => runtime.lineageTracker.lineage > 0));
  });
});
