/** Answers of etcd that report more of a lease than was granted. Each test also runs all checks of `checks.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lost } from './network.ts';
import { candidacyOf, join, newsAt, threeInLine, untilLeads } from './scene.ts';
import { World } from './world.ts';

for (const isProxy of [true, false]) {
  const where = isProxy ? 'behind a proxy' : 'at what seems to be etcd';

  test(`P1.14: ${where}, a lease without an end moves no deadline`, async () => {
    const { world, a, b } = await threeInLine({ etcd: { isProxy } });
    const { leadingForMs, signal } = candidacyOf(a).currentLeadership()!;
    a.network.disturb(() => ({ isEndless: true }), 1_500);
    await world.run(1_500);
    assert.ok(leadingForMs() <= 1_200, `${leadingForMs()} ms are left`);
    a.network.disturb(() => lost);
    a.isolatedUntilMs = Infinity;
    await untilLeads(world, b, 4_000);
    assert.match((signal.reason as Error).message, /own deadline passed/);
  });

  test(`P1.14: ${where}, one such answer costs neither a renewal nor the connection`, async () => {
    const { world, a } = await threeInLine({ etcd: { isProxy } });
    const { dialled } = a.network.connections;
    let count = 0;
    const asked = isProxy ? 'leaseTimeToLive' : 'leaseKeepAlive';
    a.network.disturb(({ method }) =>
      method === asked && ++count === 1 ? { isEndless: true } : undefined,
    );
    await world.until('it asks', () => count > 0);
    await world.run(50);
    assert.deepEqual([count, a.network.connections.dialled], [2, dialled]);
    assert.ok(candidacyOf(a).currentLeadership()!.leadingForMs() > 2_600);
  });
}

test('P1.14: a lease without an end vouches for no dead leader', async () => {
  const { world, a, b, c } = await threeInLine({ ttlSeconds: 10 });
  await world.run(25_000);
  a.crash(Infinity);
  let count = 0;
  for (const { network } of [b, c])
    network.disturb(({ method }) => ({ isEndless: method === 'leaseTimeToLive' && ++count > 0 }));
  await untilLeads(world, b, 11_000);
  assert.ok(count > 1, 'they asked again');
  const published = [b, c].flatMap(({ life }) => life.gossip.published.slice(-3));
  assert.ok(!published.some((each) => each.kind === 'leader' && each.validityMs > 10_000));
});

test('P1.14: a silent leader is vouched for as soon as etcd answers correctly', async () => {
  const { world, a, b, c } = await threeInLine({ ttlSeconds: 10 });
  await world.run(25_000);
  a.isolatedUntilMs = Infinity;
  c.crash(Infinity);
  const mend = b.network.disturb(({ method }) => ({ isEndless: method === 'leaseTimeToLive' }));
  await world.until('its record expires', () => newsAt(b) === 'a expired', 11_000);
  mend();
  await world.until('it is named again', () => newsAt(b) === 'a current', 2_000);
});

test('P1.14: a lease that etcd has extended by an hour counts, but only for what was granted', async (t) => {
  const { world, a, b } = await threeInLine({ etcd: { isProxy: true } });
  const { model } = world.etcd;
  const { leadingForMs } = candidacyOf(a).currentLeadership()!;
  const answer = model.leaseTimeToLive.bind(model);
  t.mock.method(model, 'leaseTimeToLive', (request: { ID: string }) => ({
    ...answer(request),
    TTL: '3603',
  }));
  t.mock.method(world.etcd, 'leaseEndMs', () => world.time.nowMs + 3_603_000);
  a.isolatedUntilMs = Infinity;
  await world.run(20_000);
  assert.ok(leadingForMs() > 2_000 && leadingForMs() <= 2_700, `${leadingForMs()} ms are left`);
  assert.equal(newsAt(b), 'a current');
  const published = world.machines.flatMap(({ life }) => life.gossip.published);
  assert.ok(!published.some((each) => each.kind === 'leader' && each.validityMs > 4_000));
});

test('P1.14: the limit is what etcd granted, even if that is hours more than was asked for', async (t) => {
  const world = new World();
  const { model } = world.etcd;
  const grant = model.leaseGrant.bind(model);
  t.mock.method(model, 'leaseGrant', () => grant({ TTL: 7_200 }));
  const a = await join(world, 'a');
  await world.run(1_250_000);
  assert.ok(candidacyOf(a).currentLeadership()!.leadingForMs() > 7_000_000);
});
