/**
 * Tokens across losses of etcd's history. The world's checks see each token, so most of these tests only set the scene.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Application } from './application.ts';
import { Crontab } from './crontab.ts';
import type { Machine } from './machine.ts';
import { candidacyOf, election, join, restore, untilLeads, writes } from './scene.ts';
import { World } from './world.ts';
import { compareTokens } from '#src/guard/index';

const tokenOf = (machine: Machine) => candidacyOf(machine).currentLeadership()!.token;

for (const loss of ['wiped', 'set back'] as const) {
  test(`P2.4: the token grows if etcd is ${loss} while no elector runs`, async () => {
    const world = new World();
    const empty = world.etcd.model.snapshot();
    const a = await join(world, 'a');
    const backup = loss === 'wiped' ? empty : world.etcd.model.snapshot();
    for (let count = 0; count < 5; count++) {
      await untilLeads(world, a);
      a.call(() => candidacyOf(a).stepDown());
      await world.run(1_000);
    }
    await untilLeads(world, a);
    const before = tokenOf(a);
    a.crash(3_600_000);
    const comeBack = (): void => world.etcd.model.restore(backup, { keepsLog: true });
    world.etcd.stop(1_000, () => world.lines.endLineage(comeBack, false));
    const b = await join(world, 'b');
    await untilLeads(world, b);
    assert.ok(tokenOf(b).epoch < before.epoch);
    assert.equal(compareTokens(tokenOf(b), before), 1);
  });
}

test('P2.7: a candidate whose clock is behind gets no lower token than its predecessor', async () => {
  const world = new World();
  const a = world.add('a', {}, { dayErrorMs: 100_000 });
  await untilLeads(world, a);
  const before = tokenOf(a);
  const b = await join(world, 'b');
  a.crash(3_600_000);
  await untilLeads(world, b);
  assert.equal(tokenOf(b).lineage, before.lineage);
});

test('P2.7: a key whose request is overtaken by a higher stamp is created anew', async () => {
  const world = new World({ ttlSeconds: 30 });
  const a = await join(world, 'a');
  await world.run(1_000);
  const slow = world.add('slow');
  const end = slow.network.disturb((call) => {
    if (!writes(call) || !JSON.stringify(call.request).includes('"Create"')) return undefined;
    end();
    return { requestMs: 900 };
  });
  await world.run(400);
  const quick = await join(world, 'quick');
  await world.until('all are in line', () => world.lines.of(election).length === 3);
  a.call((runtime) => runtime.close());
  await untilLeads(world, quick);
  const before = tokenOf(quick);
  quick.call((runtime) => runtime.close());
  await untilLeads(world, slow);
  assert.equal(compareTokens(tokenOf(slow), before), 1);
});

test('P2.7: electors that start together on a slow etcd create their keys together', async () => {
  const world = new World({ ttlSeconds: 30 });
  await join(world, 'first');
  const all = Array.from({ length: 12 }, (_, index) => world.add(`e${index}`));
  for (const { network } of all) network.disturb(() => ({ requestMs: 300, replyMs: 300 }));
  await world.until('one is in line', () => world.lines.of(election).length > 1);
  await world.until('all are in line', () => world.lines.of(election).length === 13, 2_000);
});

test('P2.4: a second restore of the same backup gets a higher lineage, and the addresses in it are not dialled', async () => {
  const world = new World({ ttlSeconds: 30 });
  const original = await join(world, 'original');
  const backup = world.etcd.model.snapshot();
  original.crash(3_600_000);
  let last = 0;
  for (const id of ['yesterday', 'today']) {
    world.etcd.stop(100, () =>
      world.lines.endLineage(() => world.etcd.model.restore(backup, { clusterId: '42' })),
    );
    await world.run(1_000);
    const machine = world.add(id);
    await world.until('it refuses', () => machine.runtime?.lineageTracker.refusal !== undefined);
    machine.call((runtime) => runtime.raiseLineage({ knownLineage: 0, atLeast: 0, dryRun: false }));
    await world.until('it waits', () => machine.candidacy(election)?.state === 'waiting');
    assert.deepEqual(machine.life.gossip.introduced, []);
    await untilLeads(world, machine);
    assert.ok(machine.runtime!.lineageTracker.lineage > last);
    last = tokenOf(machine).lineage;
    machine.crash(3_600_000);
  }
});

test('P11.7: a herald once that starts after a raise skips the due time before it', async () => {
  const world = new World();
  const a = await join(world, 'a');
  await restore(world, world.etcd.model.snapshot(), a);
  a.call((runtime) => runtime.close());
  const options = { election, runMs: () => 1, waitMs: 60_000, stopTimeoutMs: undefined };
  const crontab = new Crontab(world, 'x', options);
  crontab.start();
  await world.until('it ends', () => crontab.exits.length > 0);
  assert.deepEqual(crontab.exits, ['skipped']);
});

for (const isReleased of [false, true]) {
  test(`P11.9: after a raise, a job that was ${isReleased ? 'released runs' : 'held stays held'}`, async () => {
    const world = new World();
    const a = new Application(world, world.add('a'), { election, retry: false, runMs: () => 1 });
    await world.until('a run begins', () => a.runs.length === 1);
    const backup = world.etcd.model.snapshot();
    const knowsHold = (): boolean => candidacyOf(a.machine).job?.hold !== undefined;
    a.order('hold');
    await world.until('it knows the hold', knowsHold);
    if (isReleased) {
      a.order('release');
      await world.until('it knows the release', () => !knowsHold());
    }
    await restore(world, backup, a.machine);
    const count = a.runs.length;
    await world.run(30_000);
    assert.deepEqual([world.jobChecks.isHeld, a.runs.length > count], [!isReleased, isReleased]);
  });
}
