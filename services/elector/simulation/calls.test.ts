/**
 * An application's calls that overlap with each other, or with a fault. In addition to its
 * assertions, each test runs all checks of `checks.ts`.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Application } from './application.ts';
import { clusterPath } from './lines.ts';
import type { Machine } from './machine.ts';
import { lost, type Fate } from './network.ts';
import {
  candidacyOf,
  election,
  join,
  readsJob,
  restore,
  threeInLine,
  untilLeads,
  writes,
} from './scene.ts';
import { World } from './world.ts';

/** Applies the fate to the machine's next write only. */
function disturbNextWrite({ network }: Machine, fate: Fate): void {
  const end = network.disturb((call) => {
    if (!writes(call)) return undefined;
    end();
    return fate;
  });
}

describe('proclaim', () => {
  for (const [how, requestMs] of [
    ['after the second', 100],
    ['after it was given up', 5_000],
  ] as const) {
    test(`etcd and all electors hold the last value, if the first write arrives ${how}`, async () => {
      const { world, a, b } = await threeInLine();
      disturbNextWrite(a, { requestMs });
      for (const load of ['first', 'last'])
        a.call(() => candidacyOf(a).proclaim({ metadata: { load } }));
      await world.run(10_000);
      const { record } = b.life.gossip.held(election)!.sealed;
      assert.match(world.lines.of(election)[0]!.value.toString(), /"load":"last"/);
      assert.ok(record.kind === 'leader');
      assert.deepEqual([record.issuer, record.leader.metadata['load']], ['a', 'last']);
    });
  }

  test('writes that hang cost no leadership, and what etcd does not hold is not published', async () => {
    const { world, a } = await threeInLine();
    const { isLeader } = candidacyOf(a).currentLeadership()!;
    a.network.disturb((call) => (writes(call) ? lost : undefined), 10_000);
    a.call(() => candidacyOf(a).proclaim({ metadata: { load: 'new' } }));
    await world.run(15_000);
    assert.ok(isLeader());
    assert.match(world.lines.of(election)[0]!.value.toString(), /"load":"new"/);
  });

  test('a value that another client has damaged is written again', async () => {
    const { world } = await threeInLine();
    const { key, leaseId, value } = world.lines.of(election)[0]!;
    world.etcd.put(key, 'damaged', leaseId);
    await world.until(
      'it is mended',
      () => world.lines.of(election)[0]!.value.equals(value),
      1_000,
    );
  });
});

test('if a pause and a resume overlap, the last one wins in etcd too', async () => {
  const { world, c } = await threeInLine();
  disturbNextWrite(c, { requestMs: 100 });
  c.call((runtime) => Promise.all([runtime.pause(), runtime.resume()]));
  await world.run(2_000);
  assert.deepEqual(
    [c.runtime?.isPaused, world.etcd.model.keysUnder(`${clusterPath}/.paused/`)],
    [false, []],
  );
});

test('an unhealthy leader steps down, and stays out of the election until it is healthy', async () => {
  const world = new World();
  let isHealthy = true;
  const [a, b] = [await join(world, 'a', { health: () => isHealthy }), await join(world, 'b')];
  isHealthy = false;
  await untilLeads(world, b, 1_100);
  await world.run(10_000);
  assert.deepEqual(candidacyOf(b).line, ['b']);
  assert.match(candidacyOf(a).trouble, /health check returned false/);
  isHealthy = true;
  await world.until('a is on standby', () => candidacyOf(a).place === 2, 3_500);
  assert.equal(candidacyOf(a).trouble, '');
});

test('a low-priority leader keeps leading while the preferred elector is crash-looping', async () => {
  const world = new World();
  const a = await join(world, 'a', { preemptDelayMs: 6_000 });
  const b = await join(world, 'b', { priority: 10 });
  const { isLeader } = candidacyOf(a).currentLeadership()!;
  for (let count = 0; count < 10; count++) {
    // Each process lives for less than the delay, although the key that it leaves lasts longer.
    await world.run(2_000);
    b.crash(100);
  }
  assert.ok(isLeader());
  await untilLeads(world, b, 8_000);
});

describe('a schedule', () => {
  /** Its first run has begun, and takes that long. */
  async function running(runMs: number) {
    const world = new World();
    const a = world.add('a');
    const application = new Application(world, a, { election, retry: false, runMs: () => runMs });
    await world.until('a run begins', () => application.runs.length === 1);
    return { world, a, application };
  }

  test('P11: if set again, it does not repeat a run whose result was not written', async () => {
    const { world, a, application } = await running(100);
    disturbNextWrite(a, lost);
    application.reschedule(3_000);
    await world.run(5_000);
    assert.equal(application.runs.length, 1);
    assert.equal(candidacyOf(a).job?.runs.at(-1)?.result, 'ok');
  });

  test('P11: if set again in the same turn, it waits for the run in progress', async () => {
    const { world, application } = await running(30_000);
    application.reschedule(0);
    await world.run(29_000);
    assert.equal(application.runs.length, 1);
    await world.until('the next run begins', () => application.runs.length === 2, 2_000);
  });

  test('P11.1: a stale read that shows an earlier claim begins nothing', async () => {
    const { world, a, application } = await running(100);
    const claimedAt = world.etcd.model.revision;
    await world.until('the next run begins', () => application.runs.length === 2);
    await world.run(200);
    let staleReads = 0;
    a.network.disturb((call) => {
      if (readsJob(call) && application.runs.length === 2 && staleReads++ === 0) {
        world.etcd.staleRevisions = Number(world.etcd.model.revision - claimedAt);
      }
      return undefined;
    });
    await world.until('a third run begins', () => application.runs.length === 3);
    assert.deepEqual([staleReads, application.runs[2]!.due > application.runs[1]!.due], [2, true]);
  });

  test('P11.1: a leader that has not noticed a restore yet does not begin an earlier claim again', async () => {
    const world = new World({ ttlSeconds: 60 });
    const a = world.add('a');
    const { runs } = new Application(world, a, { election, retry: false, runMs: () => 100 });
    await world.until('a run begins', () => runs.length === 1);
    const { model } = world.etcd;
    const backup = model.snapshot();
    await world.until('the next run begins', () => runs.length === 2);
    await world.run(200);
    let isRestored = false;
    const end = a.network.disturb((call) => {
      if (!readsJob(call)) return undefined;
      end();
      isRestored = true;
      world.lines.endLineage(() => model.restore(backup, {}));
      return undefined;
    });
    await world.until('it reads the record for a third run', () => isRestored);
    await world.run(20);
    assert.equal(runs.length, 2);
    assert.match(candidacyOf(a).trouble, /etcd shows an earlier record/);
  });

  test('P11.7: after a restore, a standby does not repeat a run that the backup lacks', async () => {
    const { world, a, application } = await running(100);
    const b = new Application(world, world.add('b'), { election, retry: false, runMs: () => 100 });
    await world.run(500);
    const backup = world.etcd.model.snapshot();
    await world.until('the next run begins', () => application.runs.length === 2);
    a.crash(Infinity);
    await restore(world, backup, b.machine);
    await world.until('b begins a run', () => b.runs.length === 1);
    assert.ok(b.runs[0]!.due > application.runs[1]!.due);
  });

  test('P11.1: a claim whose answer is lost is begun anyway', async () => {
    const { world, a, application } = await running(100);
    await world.run(1_000);
    disturbNextWrite(a, { replyMs: Infinity });
    await world.until('the next run begins', () => application.runs.length === 2);
    assert.equal(application.runs[1]!.due.getTime() - application.runs[0]!.due.getTime(), 60_000);
  });

  test('P11.2: a leader that is paused past its deadline while it confirms a claim begins nothing', async () => {
    const { world, a, application } = await running(100);
    await world.run(1_000);
    let count = 0;
    a.network.disturb((call) => {
      if (!writes(call)) return undefined;
      if (++count === 2) a.life.process.pause(5_000, true);
      return count === 1 ? { replyMs: Infinity } : undefined;
    });
    await world.until('the claim is written again', () => count === 2);
    await world.run(5_100);
    assert.equal(application.runs.length, 1);
  });

  test('if ended during a run, it claims nothing that became due meanwhile', async () => {
    const { world, application } = await running(30_000);
    application.reschedule(Infinity);
    await world.run(60_000);
    assert.equal(application.runs.length, 1);
  });

  test('a step-down that is refused does not let a run begin during another one', async () => {
    const { world, a, application } = await running(1_000);
    await join(world, 'b');
    await join(world, 'c');
    await world.run(500);
    // The first one waits for etcd while the next run becomes due.
    await world.until('the next run is near', () => a.life.process.dayMs() % 60_000 > 52_000);
    disturbNextWrite(a, { requestMs: 1_900 });
    a.call(() => candidacyOf(a).stepDown('', { to: 'c' }));
    a.call(() => candidacyOf(a).stepDown('', { to: 'nobody' }));
    await world.until('a has stepped down', () => !candidacyOf(a).isLeader());
    assert.equal(application.runs.length, 1);
  });
});

for (const [retry, attempts] of [
  [false, [1]],
  [true, [1, 2, 3]],
] as const) {
  test(`P11.4: a run whose leaders are killed is begun ${attempts.length} times with retry ${retry}, and reported`, async () => {
    const world = new World();
    const options = { election, retry, runMs: () => 60_000 };
    const all = ['a', 'b', 'c'].map((id) => new Application(world, world.add(id), options));
    const begun = () =>
      all.flatMap(({ runs }) => runs).toSorted((x, y) => Number(x.epoch - y.epoch));
    for (let count = 1; count <= attempts.length; count++) {
      await world.until('a run begins', () => begun().length === count);
      world.leaderOf(election)!.crash(1_000);
    }
    await world.until('the next due time begins', () => begun().length > attempts.length);
    assert.deepEqual(
      begun().map(({ attempt }) => attempt),
      [...attempts, 1],
    );
    const [record] = world.etcd.model.keysUnder(`${clusterPath}/.jobs/`);
    assert.equal(String(record?.value).match(/"cut-off"/g)?.length, attempts.length);
  });
}
