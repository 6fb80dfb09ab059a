/** `herald once` for a job that is due every 12 s of virtual time, with the order of events scripted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Application } from './application.ts';
import { Crontab } from './crontab.ts';
import { lost } from './network.ts';
import { candidacyOf, election, join, readsJob, restore, untilLeads, writes } from './scene.ts';
import { World } from './world.ts';

const waitMs = 5_000;

function crontabOn(world: World, id: string, runMs = 100): Crontab {
  return new Crontab(world, id, { election, runMs: () => runMs, stopTimeoutMs: 3_000, waitMs });
}

/** `x` has begun its run, which takes that long. */
async function running(runMs: number, how?: { readonly now: boolean }) {
  const world = new World();
  const x = crontabOn(world, 'x', runMs);
  // Cron starts it a moment after the due time.
  await world.run(100);
  x.start(how);
  await world.until('x begins its run', () => x.runs.length === 1);
  return { world, x };
}

/** @returns how its process has ended, or the message of its error */
async function exitOf(world: World, crontab: Crontab, withinMs = 20_000): Promise<string> {
  await world.until(`${crontab.machine.id} exits`, () => !crontab.isRunning, withinMs);
  const exit = crontab.exits.at(-1) ?? 'killed';
  return typeof exit === 'string' ? exit : exit.message;
}

test('P11.3: one machine runs the due time, and the others exit without waiting for its end', async () => {
  const { world, x } = await running(4_000);
  const y = crontabOn(world, 'y');
  y.start();
  assert.equal(await exitOf(world, y, 1_500), 'skipped');
  assert.equal(await exitOf(world, x), 'ran');
  y.start();
  assert.equal(await exitOf(world, y), 'skipped');
});

test('P11.3: it runs the due time of its start, and none that comes during its run', async () => {
  const { world, x } = await running(30_000);
  assert.equal(await exitOf(world, x, 31_000), 'ran');
  assert.equal(x.runs.length, 1);
});

test('P11.3: it fails if another machine leads and does not begin the run', async () => {
  const { world, x } = await running(100);
  await exitOf(world, x);
  await join(world, 'a');
  await world.run(12_000);
  x.start();
  assert.equal(
    await exitOf(world, x, waitMs + 1_500),
    'timed out after 5 s waiting for its turn: a leads payments',
  );
});

test('P11.3: it fails at once if the last run is dated in the future', async () => {
  const world = new World();
  const clock = { dayErrorMs: 3_600_000 };
  const options = { election, retry: false, runMs: () => 100 };
  const a = new Application(world, world.add('a', {}, clock), options);
  await world.until('a run begins', () => a.runs.length === 1);
  const x = crontabOn(world, 'x');
  x.start();
  assert.match(await exitOf(world, x, 1_500), /is dated in the future: .* by the clock of a;/);
});

test('P11.4: it does not repeat a run that was cut off', async () => {
  const { world, x } = await running(20_000);
  x.machine.crash(0);
  await world.run(4_000);
  x.start();
  assert.equal(await exitOf(world, x), 'skipped');
});

test('P11.2: it fails if its leadership ends between the claim and the run', async () => {
  const world = new World();
  const x = crontabOn(world, 'x');
  x.machine.network.disturb((call) => {
    if (!writes(call) || world.leaderOf(election) !== x.machine) return undefined;
    x.machine.life.process.pause(2_950, true);
    return undefined;
  });
  x.start();
  assert.deepEqual([await exitOf(world, x), x.runs.length], ['its run was cut off', 0]);
});

for (const now of [false, true]) {
  const what = now ? 'a manual run' : 'a due time';
  test(`P11.4: it records the result of ${what} before it exits, although a write is lost`, async () => {
    const { world, x } = await running(100, { now });
    x.machine.network.disturb((call) => (writes(call) ? lost : undefined), 2_000);
    assert.equal(await exitOf(world, x), 'ran');
    const stored = world.etcd.model.keysUnder('herald/default/.jobs/').map(({ value }) => value);
    assert.match(stored.join(), /"result":"ok"/);
  });

  test(`P11.4: it fails if ${what} was cut off, even if a successor has recorded that`, async () => {
    const { world, x } = await running(20_000, { now });
    const a = new Application(world, world.add('a'), { election, retry: false, runMs: () => 100 });
    x.machine.life.process.pause(6_000);
    await untilLeads(world, a.machine);
    assert.equal(await exitOf(world, x), 'its run was cut off');
  });
}

test('P11.4: it tries to record its result for as long as it would wait for its turn', async () => {
  const { world, x } = await running(2 * waitMs);
  x.machine.network.disturb((call) => (writes(call) ? lost : undefined));
  await world.run(2.9 * waitMs);
  assert.ok(x.machine.candidacy(election)?.isLeader());
  assert.equal(await exitOf(world, x, 10_000), 'ran');
});

test('P11.7: it does not begin its run again if etcd is restored before the result is recorded', async () => {
  const world = new World();
  const x = new Crontab(world, 'x', {
    election,
    runMs: () => 50,
    stopTimeoutMs: 0,
    waitMs: 30_000,
  });
  x.start();
  await untilLeads(world, x.machine);
  const backup = world.etcd.model.snapshot();
  await world.until('x begins its run', () => x.runs.length === 1);
  // If the job read first, it would record its run again and exit, before the elector notices the restore.
  x.machine.network.disturb((call) => (readsJob(call) ? lost : undefined), 1_000);
  await restore(world, backup, x.machine);
  assert.deepEqual([await exitOf(world, x), x.runs.length], ['ran', 1]);
});

test('P12.1: on SIGTERM its run finishes, and is recorded', async () => {
  const { world, x } = await running(2_000);
  x.stop();
  assert.equal(await exitOf(world, x), 'ran');
});

test('P11.5, P11.6: a hold stops the due time and --now, and it leaves an ordered run to the electors', async () => {
  const world = new World();
  const options = { election, retry: false, runMs: () => 100 };
  const a = new Application(world, world.add('a'), options);
  await world.until('a run begins', () => a.runs.length === 1);
  a.order('hold');
  await world.run(12_000);
  const x = crontabOn(world, 'x');
  x.start({ now: true });
  assert.match(await exitOf(world, x, 1_500), /^payments is held by operator /);
  x.start();
  await world.run(200);
  a.giveUp('force', () => candidacyOf(a.machine).stepDown({ graceful: false }));
  assert.equal(await exitOf(world, x), 'skipped');

  a.reschedule(Infinity);
  a.order('release', 100);
  a.order('run', 1_000);
  await world.run(12_000);
  x.start();
  await world.run(200);
  a.giveUp('force', () => candidacyOf(a.machine).stepDown({ graceful: false }));
  assert.equal(await exitOf(world, x), 'ran');
  assert.deepEqual([x.runs[0]?.due.getUTCSeconds(), world.jobChecks.hasOrders], [0, true]);
});

test('P11.6: of two manual runs that are started together, one begins and the other fails', async () => {
  const world = new World();
  const both = [crontabOn(world, 'x'), crontabOn(world, 'y')];
  for (const each of both) each.start({ now: true });
  const exits = [await exitOf(world, both[0]!), await exitOf(world, both[1]!)];
  assert.match(exits.sort().join(), /^another manual run has begun meanwhile, on [xy],ran$/);
});
