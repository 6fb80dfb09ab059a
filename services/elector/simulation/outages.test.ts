/** P15.11 to P15.13: what `surviveOutageMs` gains, what it costs, and what operators see. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseElectionName } from '@herald/core';
import { runtimeOf } from '#src/candidacy';
import { costOf, slowDown } from './cost.ts';
import { refusal } from './etcd-model/refusals.ts';
import type { Machine } from './machine.ts';
import { lost } from './network.ts';
import {
  backed,
  conditionAt,
  cutOff,
  leaderList,
  longLeaseMs,
  untilBackers,
  withOption,
  writesBackers,
} from './outage-scene.ts';
import { candidacyOf, election, join, newsAt, threeInLine, untilLeads } from './scene.ts';
import { World } from './world.ts';
import { describeCause } from '#src/term/cause';
import { planned } from '#src/term/hand-over-mode';

const seeds = [1, 2, 3, 4, 5];

function causeAt(machine: Machine): Promise<string> {
  const { ticket } = runtimeOf(candidacyOf(machine)).campaign.term!;
  return new Promise((resolve) => {
    ticket.signal.addEventListener('abort', () => resolve(describeCause(ticket.cause!)));
  });
}

describe('a leader with backers', () => {
  test('P15.11: leads through a restart of etcd, and its record stays current', async () => {
    for (const seed of seeds) {
      const password = seed % 2 === 0 ? 'secret' : undefined;
      const { world, a, b } = await backed(['b', 'c'], { password, seed });
      const { isLeader } = candidacyOf(a).currentLeadership()!;
      world.etcd.stop(29_000);
      for (let count = 0; count < 140; count++) {
        await world.run(200);
        assert.equal(newsAt(b), 'a current');
      }
      assert.match(conditionAt(a, 'LEADS_ON_PLEDGES') ?? '', /for at most [4-6] s more/);
      await world.run(10_000);
      assert.ok(isLeader());
      assert.deepEqual(a.runtime?.conditions.list(), []);
      assert.equal(leaderList(world)?.backers.length, 2);
    }
  });

  test('P15.11: leads through a second outage that begins before its standby has rejoined', async () => {
    const { world, a, b } = await backed(['b']);
    const { isLeader } = candidacyOf(a).currentLeadership()!;
    world.etcd.stop(10_000);
    await world.until('b has left', () => world.lines.of(election).length === 1);
    b.network.disturb(({ method }) => (method === 'leaseGrant' ? lost : undefined));
    await world.run(2_000);
    world.etcd.stop(10_000);
    await world.run(12_000);
    assert.ok(isLeader());
  });

  test('P15.11: leads through an outage that has begun earlier for its only backer', async () => {
    const { world, a, b } = await backed(['b']);
    const { isLeader } = candidacyOf(a).currentLeadership()!;
    cutOff([b], 18_000);
    await world.run(8_000);
    world.etcd.stop(10_000);
    await world.run(15_000);
    assert.ok(isLeader());
  });

  test('P15.11: keeps its other elections if its program steps down from one in an outage', async () => {
    const { world, a } = await backed(['b'], { elections: ['payments', 'reports'] });
    const { isLeader } = candidacyOf(a).currentLeadership()!;
    world.etcd.stop(15_000);
    a.call(() => a.candidacy(parseElectionName('reports'))?.stepDown());
    await world.run(20_000);
    assert.ok(isLeader());
  });

  test('P15.11: refuses an operator and defers a priority while it leads on pledges', async () => {
    const { world, a } = await backed(['b'], {}, { ...withOption, preemptDelayMs: 8_000 });
    const c = await join(world, 'c', { ...withOption, priority: 1 });
    await untilBackers(world, 2);
    world.etcd.stop(15_000);
    await world.run(1_600);
    const refusal = { code: 'HAND_OVER_REFUSED', message: /no standby could follow/ };
    await assert.rejects(runtimeOf(candidacyOf(a)).handOverIfFollowed('', planned), refusal);
    await world.run(11_000);
    assert.ok(candidacyOf(a).isLeader());
    await untilLeads(world, c);
  });

  test('P15.11: asks for no pledge while etcd is only slow', async () => {
    const { world } = await backed(['b', 'c']);
    slowDown(world, 700);
    await world.run(20_000);
    assert.equal(world.pledges.figures.pledges, 0);
  });

  test('P15.11: reports no outage, and steps down, if etcd answers after more than a second', async () => {
    const { world, a, b } = await backed(['b']);
    slowDown(world, 1_100);
    for (let count = 0; count < 50; count++) {
      await world.run(200);
      assert.equal(conditionAt(a, 'LEADS_ON_PLEDGES'), undefined);
    }
    assert.ok(world.pledges.figures.pledges > 0);
    a.call(() => runtimeOf(candidacyOf(a)).handOverIfFollowed('', planned));
    await untilLeads(world, b);
  });

  test("is replaced in time although its backer's watch is silent", async () => {
    const world = new World();
    const a = await join(world, 'a', withOption);
    const b = await join(world, 'b', { ...withOption, ttlSeconds: 30 });
    await world.run(2_000);
    b.network.disturb(({ method }) => (method === 'watch' ? { replyMs: 20_000 } : undefined));
    a.crash(Infinity);
    await untilLeads(world, b, world.ttlMs + 1_500);
  });

  test('P15.12: lets its work end before it hands over, if its pulse has expired in the outage', async () => {
    for (const seed of seeds) {
      const { world, a } = await backed(['b', 'c'], { seed });
      const [term, cause] = [runtimeOf(candidacyOf(a)).campaign.term!, causeAt(a)];
      const work = term.begin('call');
      cutOff(world.machines, 10_000);
      await world.until('it hands over', () => term.isHandingOver, 12_000);
      await world.run(500);
      assert.ok(term.held.isLeader());
      work.end();
      await world.until('a successor', () => world.leaderOf(election) !== undefined, 4_000);
      assert.match(await cause, /^etcd unreachable: it led through the outage on pledges/);
    }
  });

  test('is replaced after a crash at most 0.5 s later than a leader without them', async () => {
    const times = { with: 0, without: 0 };
    for (const seed of seeds) {
      const both = {
        with: await backed(['b', 'c'], { seed }),
        without: await threeInLine({ seed }),
      };
      for (const name of ['with', 'without'] as const) {
        const { world, a, b } = both[name];
        const sinceMs = world.time.nowMs;
        a.crash(Infinity);
        await untilLeads(world, b, world.ttlMs + 600);
        times[name] += (world.time.nowMs - sinceMs) / seeds.length;
      }
    }
    assert.ok(times.with <= times.without + 500, JSON.stringify(times));
  });

  const endings: readonly (readonly [RegExp, (backer: Machine) => void])[] = [
    [/^etcd unreachable: the outage outlasted --survive-outage; a renewal failed/, () => undefined],
    [/^etcd unreachable: its backer at 127.0.0.1:7401 does not answer/, (b) => b.crash(Infinity)],
    [/^etcd unreachable: its backers did not answer in time/, (b) => b.life.process.pause(9_000)],
  ];
  for (const [expected, act] of endings) {
    test(`P16: records ${expected.source}`, async () => {
      const { world, a, b } = await backed(['b']);
      const cause = causeAt(a);
      world.etcd.stop(60_000);
      // Short stalls add up over a long outage, but are not its cause.
      for (let count = 0; count < 20; count++) {
        a.life.process.pause(count < 15 ? 600 : 0);
        await world.run(1_200);
      }
      act(b);
      await world.run(15_000);
      assert.match(await cause, expected);
      assert.equal(conditionAt(a, 'LEADS_ON_PLEDGES'), undefined);
    });
  }
});

describe('the price', () => {
  test('P6.1: three electors send etcd 14.3 requests a second', async () => {
    const { world } = await backed(['b', 'c']);
    const { perSecond } = await costOf(world, 30_000);
    assert.ok(Math.abs(perSecond - 14.3) < 0.2, `${perSecond}`);
  });

  test('nobody leads for the long lease if the leader crashes with its backers, and standbys report why', async () => {
    const { world, a, b, c } = await backed(['b', 'c']);
    for (const each of [a, b, c]) each.crash(1_000);
    await world.run(17_000);
    for (const each of [a, b, c]) {
      const text = conditionAt(each, 'LEASE_IN_THE_WAY') ?? '';
      assert.match(
        text,
        /^the long lease of an earlier process of a is in the way for about (19|20) s more/,
      );
      assert.notEqual(newsAt(each), 'a current');
      assert.equal(candidacyOf(each).double, undefined);
    }
    await world.until('a leader', () => world.leaderOf(election) !== undefined, 21_000);
    await world.run(1_100);
    assert.equal(conditionAt(b, 'LEASE_IN_THE_WAY'), undefined);
  });

  test('a standby without the option waits for the long lease, and reports why', async () => {
    const world = new World();
    const [a, b] = [await join(world, 'a', withOption), await join(world, 'b')];
    // Only a lease that has outlasted two of its TTLs is vouched for.
    await world.run(2 * longLeaseMs);
    assert.match(conditionAt(a, 'NO_BACKER') ?? '', /it has no standby with the option/);
    assert.deepEqual(b.runtime?.conditions.list(), []);
    a.crash(Infinity);
    await world.run(10_000);
    assert.equal(newsAt(b), 'a expired');
    assert.match(conditionAt(b, 'LEASE_IN_THE_WAY') ?? '', /lease of a/);
    await untilLeads(world, b, longLeaseMs - 9_000);
  });

  test('a leader whose backer has just left is replaced by its own restart after one lease', async () => {
    const { world, a, b } = await backed(['b']);
    b.call((runtime) => runtime.close());
    await world.run(1_500);
    a.crash(500);
    await untilLeads(world, a, world.ttlMs + 1_000);
  });

  test('a backer that stays without etcd is dropped after one long lease, and that is reported', async () => {
    const { world, a, b } = await backed(['b']);
    cutOff([b]);
    await world.run(longLeaseMs + 3 * world.ttlMs);
    assert.deepEqual(leaderList(world)?.backers, []);
    assert.match(conditionAt(a, 'NO_BACKER') ?? '', /no standby/);
  });

  test('a new standby is named at once, although the address of the former one is silent', async () => {
    const { world, a, b } = await backed(['b']);
    const before = leaderList(world)?.backers[0];
    world.pledges.disturb((_, to) => (to === b ? lost : undefined));
    b.call((runtime) => runtime.close());
    await world.run(700);
    await join(world, 'c', withOption);
    await world.run(1_000);
    assert.notEqual(leaderList(world)?.backers[0] ?? before, before);
    assert.equal(conditionAt(a, 'NO_BACKER'), undefined);
  });

  test('a leader reports a backer that it cannot reach, until it can', async () => {
    const { world, a, c } = await backed(['b', 'c']);
    const end = world.pledges.disturb((_, to) => (to === c ? lost : undefined));
    await world.run(2.5 * world.ttlMs);
    assert.match(conditionAt(a, 'NO_BACKER') ?? '', /its backer at 127.0.0.1:7402 does not answer/);
    end();
    await world.run(2.5 * world.ttlMs);
    assert.equal(conditionAt(a, 'NO_BACKER'), undefined);
  });

  test('a leader reports a backer that has left, if it cannot change its list', async () => {
    const { world, a, c } = await backed(['b', 'c']);
    a.network.disturb((call) => (writesBackers(call) ? lost : undefined));
    c.crash(Infinity);
    await world.run(4 * world.ttlMs);
    assert.match(conditionAt(a, 'NO_BACKER') ?? '', /its backer at 127.0.0.1:7402 does not answer/);
  });

  test('a backer warns once each time that etcd begins to refuse it', async (t) => {
    let warnings = 0;
    const log = (_atMs: number, line: string): void => {
      if (line.includes('b: cannot act as a backer')) warnings++;
    };
    const { world } = await backed(['b'], { log });
    for (const expected of [1, 2]) {
      const refusing = t.mock.method(world.etcd.model, 'txn', () => {
        throw refusal('permissionDenied');
      });
      await world.run(20_000);
      refusing.mock.restore();
      await world.run(20_000);
      assert.equal(warnings, expected);
    }
  });

  test("P15.13: behind etcd's proxy the option is ignored, and reported", async () => {
    const world = new World({ etcd: { isProxy: true } });
    const [a, b] = [await join(world, 'a', withOption), await join(world, 'b', withOption)];
    await world.run(10_000);
    assert.match(conditionAt(a, 'SURVIVAL_IGNORED') ?? '', /grpc-proxy/);
    assert.deepEqual(world.etcd.model.keysUnder('herald/default/.backers/'), []);
    a.crash(Infinity);
    await untilLeads(world, b, world.ttlMs + 1_600);
  });
});
