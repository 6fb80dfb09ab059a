/** P15.9: a restored etcd leaves calls with an old auth token unanswered, and so looks like an etcd that hangs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endpoints } from './machine.ts';
import { lost } from './network.ts';
import { join, untilLeads } from './scene.ts';
import { World } from './world.ts';

async function start() {
  const world = new World({ password: 'secret' });
  const a = await join(world, 'a');
  const seen = { token: '', signIns: 0 };
  a.network.disturb(({ method, token }) => {
    seen.token = token;
    if (method === 'authenticate') seen.signIns++;
    return undefined;
  });
  await world.run(1_000);
  return { world, a, seen };
}

test('P15.9: an elector signs in to a restored etcd, whichever endpoint stays silent', async () => {
  for (const silent of endpoints) {
    const { a, seen, world } = await start();
    const former = seen.token;
    // etcd 3.4.23 answers the other calls without checking their token.
    const checked = ['txn', 'leaseGrant', 'leaseRevoke', 'watch'];
    a.network.disturb(({ endpoint, method, token }) =>
      endpoint === silent || (token === former && checked.includes(method)) ? lost : undefined,
    );
    const { etcd, lines } = world;
    etcd.stop(100, () => lines.endLineage(() => etcd.model.restore(etcd.model.snapshot())));
    await world.until('it refuses etcd', () => a.runtime?.lineageTracker.refusal !== undefined);
    assert.ok(seen.signIns <= endpoints.length, 'one hedged sign-in is enough');
  }
});

test('P15.9: outages of less than two leases cost no sign-in, however many there are', async () => {
  const { a, seen, world } = await start();
  for (let count = 0; count < 4; count++) {
    a.network.disturb(() => lost, world.ttlMs);
    await world.run(4 * world.ttlMs);
  }
  assert.equal(seen.signIns, 0);
});

test('P15.9: a hanging etcd gets one hedged sign-in every two leases, and the token outlasts their failure', async () => {
  const { a, seen, world } = await start();
  a.network.disturb(({ method }) => (method === 'authenticate' ? lost : undefined));
  a.network.disturb(() => lost, 20 * world.ttlMs);
  await world.run(20 * world.ttlMs);
  assert.ok(seen.signIns > 0 && seen.signIns <= 10 * endpoints.length, `${seen.signIns} sign-ins`);
  await untilLeads(world, a);
});
