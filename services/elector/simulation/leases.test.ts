/**
 * Leases and records under faults whose timing matters. In addition to its assertions, each test
 * runs all checks of `checks.ts`.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { clusterPath } from './lines.ts';
import { endpoints } from './machine.ts';
import { lost } from './network.ts';
import {
  candidacyOf,
  election,
  join,
  newsAt,
  reads,
  threeInLine,
  untilLeads,
  writes,
} from './scene.ts';
import { World } from './world.ts';

describe('a lease', () => {
  test('P1.1: a leader that is cut off ends by its own deadline, before its successor begins', async () => {
    const { world, a, b } = await threeInLine();
    const { signal } = candidacyOf(a).currentLeadership()!;
    const mend = a.network.disturb(() => lost);
    await untilLeads(world, b, 3_600);
    assert.match((signal.reason as Error).message, /own deadline passed/);
    mend();
    await world.until('a is on standby', () => candidacyOf(a).place === 3);
    assert.ok(candidacyOf(b).isLeader());
  });

  for (const method of ['leaseGrant', 'leaseKeepAlive']) {
    test(`P1.1: the deadline counts from the request, however late the answer to ${method} is`, async () => {
      const world = new World();
      const a = world.add('a');
      a.network.disturb((call) => (call.method === method ? { replyMs: 550 } : undefined));
      await untilLeads(world, a);
      const { isLeader } = candidacyOf(a).currentLeadership()!;
      await world.run(10_000);
      assert.ok(isLeader());
    });
  }

  test('P1.2: behind a proxy, a renewal counts only for the time that etcd says is left', async (t) => {
    const world = new World({ etcd: { isProxy: true } });
    const { model } = world.etcd;
    const a = world.add('a');
    await untilLeads(world, a);
    const { signal } = candidacyOf(a).currentLeadership()!;
    const [leaseId] = model.leaseIds();
    const b = world.add('b');
    await world.until('b is on standby', () => b.candidacy(election)?.state === 'waiting');

    // The proxy confirms renewals of a's lease that etcd has not seen, and then falls silent.
    const renew = model.leaseKeepAlive.bind(model);
    t.mock.method(model, 'leaseKeepAlive', (request: { ID: string }) => {
      if (request.ID !== String(leaseId)) return renew(request);
      const { grantedTTL: TTL, header, ID } = model.leaseTimeToLive(request);
      return { header, ID, TTL };
    });
    const endMs = model.leaseEndsAtMs(leaseId!)!;
    await world.run(endMs - 1_100 - world.time.nowMs);
    assert.equal(signal.aborted, false);
    a.network.disturb(() => lost);
    await world.run(1_100);
    assert.match((signal.reason as Error).message, /own deadline passed/);
    await untilLeads(world, b, 1_000);
  });

  test('P1.1: a leader that was paused past its deadline does not lead when it wakes up', async () => {
    const { world, a, b } = await threeInLine();
    const { isLeader } = candidacyOf(a).currentLeadership()!;
    a.isolatedUntilMs = Infinity;
    a.life.process.pause(5_000, true);
    let answer: boolean | undefined;
    a.call(() => (answer = isLeader()));
    await world.run(6_000);
    assert.deepEqual([answer, world.leaderOf(election)], [false, b]);
  });

  test('a lease that has expired when its grant is answered is revoked, and a new one is requested', async () => {
    const world = new World();
    const a = world.add('a');
    const end = a.network.disturb(({ method }) => {
      if (method !== 'leaseGrant') return undefined;
      end();
      a.life.process.pause(2_800, true);
      return undefined;
    });
    await untilLeads(world, a, 3_000);
    assert.equal(world.etcd.model.leaseIds().length, 1);
  });

  test('P1.4: a renewal does not count if its read fails', async () => {
    const { world, a } = await threeInLine();
    a.network.disturb((call) => (reads(call) ? lost : undefined));
    await world.until('a leads no more', () => !candidacyOf(a).isLeader(), 2_700);
  });

  test('P1.4: an etcd member without a quorum cannot keep an elector leading', async () => {
    const { world, a, b } = await threeInLine();
    a.isolatedUntilMs = Infinity;
    world.etcd.model.changeLeader();
    a.network.disturb(() => ({ isInMinority: true }));
    await untilLeads(world, b);
    assert.equal(candidacyOf(a).isLeader(), false);
  });

  test('P1.9: a hand-over that reaches etcd late deletes no key of the next leader', async () => {
    const { world, a, b } = await threeInLine();
    const mend = a.network.disturb((call) => (writes(call) ? { requestMs: 8_000 } : undefined));
    a.call(() => candidacyOf(a).stepDown('', { to: 'c' }));
    await world.run(10);
    mend();
    a.crash(Infinity);
    await untilLeads(world, b);
    const { isLeader } = candidacyOf(b).currentLeadership()!;
    await world.run(10_000);
    assert.ok(isLeader());
  });

  test('P1.11: a leader whose lease etcd has revoked ends when it hears of its successor', async () => {
    const { world, a, b } = await threeInLine({ ttlSeconds: 60 });
    const { signal } = candidacyOf(a).currentLeadership()!;
    a.network.disturb(() => lost);
    const { leaseId } = world.lines.of(election)[0]!;
    world.lines.take((key) => key.leaseId === leaseId);
    world.etcd.revoke(leaseId);
    await untilLeads(world, b);
    await world.until('a leads no more', () => signal.aborted, 50);
    assert.match((signal.reason as Error).message, /a successor leads/);
  });

  for (const dead of endpoints) {
    test(`an endpoint that drops all traffic is abandoned before the deadline: ${dead}`, async () => {
      const { world, a } = await threeInLine();
      const { isLeader } = candidacyOf(a).currentLeadership()!;
      a.network.disturb(({ endpoint }) => (endpoint === dead ? lost : undefined));
      await world.run(10_000);
      assert.ok(isLeader());
    });
  }

  test('no elector leads past its lease while etcd is down, and one leads soon after it is back', async () => {
    const { world, a, b } = await threeInLine();
    const { epoch } = candidacyOf(a);
    world.etcd.stop(10_000);
    await world.run(3_100);
    assert.deepEqual([world.leaderOf(election), newsAt(b)], [undefined, 'a expired']);
    await world.until('somebody leads', () => world.leaderOf(election) !== undefined, 12_000);
    assert.ok(candidacyOf(world.leaderOf(election)!).epoch > epoch);
    await world.until('no trouble is left', () =>
      world.machines.every((each) => candidacyOf(each).trouble === ''),
    );
  });

  test('the leader stays if etcd is back within the lease', async () => {
    const { world, a } = await threeInLine({ ttlSeconds: 10 });
    const { isLeader } = candidacyOf(a).currentLeadership()!;
    world.etcd.stop(4_000);
    await world.run(30_000);
    assert.ok(isLeader());
  });

  test('P2.4: one stale read neither stops an elector nor marks etcd', async () => {
    const { world, a } = await threeInLine();
    const { isLeader } = candidacyOf(a).currentLeadership()!;
    for (const revisions of [1, 2, 100, 1, 2, 100]) {
      world.etcd.staleRevisions = revisions;
      await world.run(2_100);
    }
    assert.ok(isLeader());
  });

  // A paused elector has no lease, so its next read is that of a pass, and not of a renewal.
  for (const state of ['waiting', 'paused']) {
    test(`P2.4: a stale read that still shows the last leader stops no ${state} elector`, async () => {
      const { world, a, b, c } = await threeInLine();
      if (state === 'paused') c.call((runtime) => runtime.pause());
      await world.run(500);
      // It learns of the successor from the gossip only.
      const mend = c.network.disturb(() => lost);
      const { model } = world.etcd;
      const whileALed = model.revision;
      a.call((runtime) => runtime.close());
      await world.until('c knows the successor', () => newsAt(c) === 'b current');
      mend();
      let staleReads = 0;
      c.network.disturb((call) => {
        if (reads(call) && staleReads++ === 0) {
          world.etcd.staleRevisions = Number(model.revision - whileALed);
        }
        return undefined;
      });
      await world.run(5_000);
      assert.ok(c.network.staleReadAtMs > 0);
      assert.deepEqual([candidacyOf(b).state, candidacyOf(c).state], ['leading', state]);
    });
  }

  for (const [what, fail] of [
    ['is away', (world: World) => world.etcd.stop(60_000)],
    ['refuses the password', (world: World) => world.etcd.model.setPassword('other')],
  ] as const) {
    test(`P6.1: a standby backs off while its leader is silent and etcd ${what}`, async () => {
      const { world, a } = await threeInLine({ password: 'first' });
      a.crash(Infinity);
      fail(world);
      await world.run(10_000);
      const [{ calls }, { steps }] = [world.checks.figures, world.time];
      await world.run(10_000);
      assert.ok(world.checks.figures.calls - calls < 100, 'few calls');
      assert.ok(world.time.steps - steps < 500, 'few turns of the event loop');
    });
  }
});

describe('a record', () => {
  test('P4.3: it is valid for the rest of the lease, however late the renewal was answered', async () => {
    const { world, a, b } = await threeInLine();
    a.network.disturb(() => ({ replyMs: 500 }));
    await world.run(5_000);
    const { record } = b.life.gossip.held(election)!.sealed;
    assert.ok(record.kind === 'leader' && record.issuer === 'a' && record.validityMs <= 2_500);
  });

  test('renewals keep it current, and each increments its renewal number', async () => {
    const { world, b } = await threeInLine();
    await assert.rejects(
      world.until('it expires', () => newsAt(b) !== 'a current', 10_000),
      /it expires/,
    );
    const renewals = b.life.gossip.published.map(({ version }) => version.renewal);
    assert.deepEqual(renewals.slice(-4), [8, 9, 10, 11]);
  });

  test('P4.3: a leader that is cut off from the gossip is vouched for, but not by every elector each time', async () => {
    const { world, a, b } = await threeInLine({ ttlSeconds: 6 });
    await world.run(15_000);
    a.isolatedUntilMs = Infinity;
    const { published } = b.life.gossip;
    const before = published.length;
    await assert.rejects(
      world.until('it expires', () => newsAt(b) !== 'a current', 15_000),
      /it expires/,
    );
    const count = published.length - before;
    assert.ok(count >= 3 && count <= 7, `${count} were published`);
  });

  test('P4.3: an elector that vouches subtracts the time that etcd took to answer', async () => {
    const { world, a, b, c } = await threeInLine({ ttlSeconds: 10 });
    await world.run(25_000);
    a.isolatedUntilMs = Infinity;
    c.crash(Infinity);
    b.network.disturb(({ method }) => {
      if (method !== 'leaseTimeToLive') return undefined;
      a.crash(Infinity);
      return { replyMs: 1_900 };
    });
    await untilLeads(world, b);
    assert.ok(
      b.life.gossip.published.some(
        (each) => each.kind === 'leader' && each.issuer !== each.leader.id,
      ),
    );
  });

  test('P4.3: a leader that died with etcd is not named again when etcd comes back', async () => {
    const { world, a, b } = await threeInLine({ ttlSeconds: 10 });
    await world.run(30_000);
    a.crash(Infinity);
    world.etcd.stop(12_000);
    await world.until('its record expires', () => newsAt(b) === 'a expired');
    await world.until('another one leads', () => {
      assert.notEqual(newsAt(b), 'a current');
      return world.leaderOf(election) !== undefined;
    });
  });

  test('P4: the news of a step-down waits for no timer', async () => {
    const { world, a, b } = await threeInLine({ ttlSeconds: 60 });
    a.call(() => candidacyOf(a).stepDown());
    await world.until('b is named', () => newsAt(b) === 'b current', 100);
  });

  test('P4.3: a leader that steps down while its etcd hangs is no longer named, long before its lease ends', async () => {
    const { world, a, b } = await threeInLine({ ttlSeconds: 60 });
    const mend = a.network.disturb(() => lost);
    a.call(() => candidacyOf(a).stepDown());
    await world.until('its record expires', () => newsAt(b) === 'a expired', 700);
    world.time.after(5_000, mend);
    await world.until(
      'b leads',
      () => {
        assert.notEqual(newsAt(b), 'a current');
        return candidacyOf(b).isLeader();
      },
      20_000,
    );
  });

  test('a deletion that etcd compacted while the watch was cut off is still noticed', async () => {
    const world = new World();
    const key = Buffer.from(`${clusterPath}/${election}/by-hand`);
    const a = await join(world, 'a');
    world.etcd.put(key, '10.9.9.9:80', world.etcd.grant(600));
    a.call((runtime) => runtime.pause());
    await world.until('the other one is named', () => /^etcd-\w+ current$/.test(newsAt(a)));
    a.network.disturb(() => lost, 5_000);
    world.etcd.delete(key);
    world.etcd.put(Buffer.from('x'), '1');
    world.etcd.model.compact();
    await world.until('it is gone', () => newsAt(a) === 'nobody', 12_000);
  });
});
