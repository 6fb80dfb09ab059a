/** Feeds events to a timeline under a fake clock. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  memberState,
  parseAddress,
  parseElectionName,
  parseNodeId,
  type HeldRecord,
  type LeaderRecord,
  type MemberStatus,
  type MemberView,
} from '@herald/core';
import { claim, vacancy } from '@herald/member/test-support';
import type { PastEvent } from '@herald/page/contract';
import { Timeline } from './timeline.ts';

const election = parseElectionName('payments');
const issuer = parseNodeId('elector-1');

function held(appliedAtMs: number, record: Partial<LeaderRecord>, epoch = 1n): HeldRecord {
  const whole = {
    election,
    issuer,
    version: { lineage: 0, epoch, sequence: epoch, renewal: 0 },
    ...record,
  } as LeaderRecord;
  const sealed = { record: whole, bytes: new Uint8Array(), keyId: '', signature: new Uint8Array() };
  return { sealed, appliedAtMs, ageAtApplyMs: 0, hops: 1 };
}

function leads(atMs: number, id: string, epoch: bigint, validityMs = 3_000): HeldRecord {
  const leader = { id: parseNodeId(id), address: '10.0.0.1:80', metadata: {} };
  return held(atMs, { kind: 'leader', leader, validityMs, issuer: leader.id }, epoch);
}

interface Seen {
  readonly status?: MemberStatus;
  readonly isDead?: boolean;
  readonly generation?: number;
}

function view(
  id: string,
  { status = 'up', isDead = false, generation = 1 }: Seen = {},
): MemberView {
  const [nodeId, address] = [parseNodeId(id), parseAddress('10.0.0.1:7400')];
  const contact = { nodeId, generation, address, role: 'node' } as const;
  const facts = { zone: '', build: '', metadata: {} };
  return {
    state: memberState({ contact, version: 1, status, facts }),
    incarnation: 0,
    suspected: false,
    linked: false,
    self: false,
    reachability: isDead || status === 'left' ? 'unreachable' : 'reachable',
    unreachableSinceMs: undefined,
  };
}

/** Leaves out the fields that all events of this election share. */
function eventsOf(timeline: Timeline, nowMs: number): readonly Partial<PastEvent>[] {
  return timeline.events(nowMs).map(({ at, election: _, ...rest }) => ({
    at: String(Date.parse(at)),
    ...rest,
  }));
}

const start = (): Timeline => new Timeline((ms) => new Date(ms));
const dead = { isDead: true };

describe('the timeline', () => {
  test('lists each leader once despite renewals', () => {
    const timeline = start();
    timeline.applied(leads(1_000, 'a', 1n));
    timeline.applied(leads(2_000, 'a', 1n));
    timeline.applied(held(3_000, { kind: 'vacancy' }));
    timeline.applied(leads(3_400, 'b', 2n));
    assert.equal(timeline.sinceMs(election), 3_400);
    assert.deepEqual(eventsOf(timeline, 3_500), [
      { at: '1000', kind: 'leader', epoch: '1', leaderId: 'a' },
      { at: '3000', kind: 'vacant', epoch: '1', leaderId: 'a' },
      { at: '3400', kind: 'leader', epoch: '2', leaderId: 'b', unheardMs: 1_400 },
    ]);
  });

  test('has the expiry of a leader whose last renewal is too old', () => {
    const timeline = start();
    timeline.applied(leads(1_000, 'a', 1n));
    timeline.memberChanged(view('n'), undefined, 4_500);
    const expired = { at: '4000', kind: 'expired', epoch: '1', leaderId: 'a' };
    assert.deepEqual(eventsOf(timeline, 5_000)[1], expired, 'it stands where it belongs');
    timeline.applied(leads(6_000, 'a', 1n));
    const again = { at: '6000', kind: 'leader', epoch: '1', leaderId: 'a' };
    assert.deepEqual(eventsOf(timeline, 6_000).at(-1), again);
    assert.equal(timeline.sinceMs(election), 1_000, 'it is the same epoch');
  });

  test('has one event for an election that was vacant from the start', () => {
    const timeline = start();
    for (const atMs of [1_000, 2_000]) timeline.applied(held(atMs, { kind: 'vacancy' }));
    assert.equal(timeline.sinceMs(election), 1_000);
    timeline.applied(leads(3_000, 'a', 2n));
    assert.deepEqual(eventsOf(timeline, 3_000), [
      { at: '1000', kind: 'vacant', epoch: '1', beganEarlier: true },
      { at: '3000', kind: 'leader', epoch: '2', leaderId: 'a' },
    ]);
  });

  test('groups members that were lost together into one event that names some of them', () => {
    const timeline = start();
    for (let each = 0; each < 30; each++) {
      timeline.memberChanged(view(`n${each}`, dead), view(`n${each}`), 1_000 + 10 * each);
    }
    timeline.memberChanged(view('late', dead), view('late'), 9_000);
    const [first, second, ...others] = eventsOf(timeline, 9_000);
    assert.equal(first?.count, 30);
    assert.deepEqual(first.members?.slice(0, 2), ['n0', 'n1']);
    assert.equal(first.members.length, 8);
    assert.deepEqual(second?.members, ['late']);
    assert.equal(others.length, 0);
  });

  test('has members that join, leave, return or restart, but none that were lost before its start', () => {
    const timeline = start();
    const changes: readonly (readonly [MemberView | undefined, MemberView | undefined])[] = [
      [view('dead', dead), undefined],
      [view('a'), undefined],
      [view('a', dead), view('a')],
      [view('a'), view('a', dead)],
      [view('a', { generation: 2 }), view('a')],
      [view('a', { generation: 2, status: 'left' }), view('a', { generation: 2 })],
      [undefined, view('a', { generation: 2, status: 'left' })],
      [{ ...view('me'), self: true }, undefined],
    ];
    for (const [now, before] of changes) timeline.memberChanged(now, before, 1_000);
    assert.deepEqual(
      timeline.events(1_000).map(({ kind, cause, members }) => [kind, cause, members]),
      [
        ['joined', undefined, ['a']],
        ['unreachable', undefined, ['a']],
        ['back', undefined, ['a']],
        ['back', 'restarted', ['a']],
        ['left', undefined, ['a']],
      ],
    );
  });

  test("never gives the loss of a leader's member as the cause of a change", () => {
    const timeline = start();
    timeline.applied(leads(1_000, 'a', 1n));
    timeline.applied(leads(2_000, 'b', 2n));
    timeline.memberChanged(view('a', dead), view('a'), 4_000);
    timeline.memberChanged(view('b', { status: 'left' }), view('b'), 4_500);
    timeline.applied(leads(4_600, 'c', 3n));
    const causes = timeline.events(10_000).flatMap(({ cause }) => cause ?? []);
    assert.deepEqual(causes, []);
  });

  test('does not take a late retraction for the return of its leader', () => {
    const timeline = start();
    timeline.applied(leads(1_000, 'a', 1n));
    timeline.applied(leads(5_000, 'a', 1n, 0));
    const kinds = timeline.events(6_000).map(({ kind }) => kind);
    assert.deepEqual(kinds, ['leader', 'expired']);
  });

  test('has the time since the former leader was heard, which vouching does not shorten', () => {
    const timeline = start();
    timeline.applied(claim(1_000, 'a', 1n));
    timeline.applied(claim(3_000, 'a', 1n, { issuer: 'b', validityMs: 10_800 }));
    timeline.applied(claim(14_000, 'b', 2n));
    assert.equal(timeline.events(14_000).at(-1)?.unheardMs, 13_000);
  });

  test('does not date a leadership or a vacancy whose start it has missed', () => {
    for (const first of [claim(1_000, 'a', 1n, { renewal: 500 }), vacancy(1_000, 'a', 1n)]) {
      const timeline = start();
      timeline.applied(first);
      assert.equal(timeline.isSinceKnown(election), false);
      assert.equal(timeline.events(1_000)[0]?.beganEarlier, true);
      timeline.applied(claim(2_000, 'b', 2n));
      assert.equal(timeline.isSinceKnown(election), true);
      timeline.applied(vacancy(3_000, 'b', 2n));
      assert.equal(timeline.isSinceKnown(election), true);
      // The member is cut off, twice.
      timeline.applied(vacancy(60_000, 'c', 3n));
      assert.equal(timeline.isSinceKnown(election), false);
      timeline.applied(claim(120_000, 'd', 4n, { renewal: 30 }));
      assert.equal(timeline.isSinceKnown(election), false);
    }
  });

  test('is bounded', () => {
    const timeline = start();
    for (let each = 1n; each < 500n; each++) {
      timeline.applied(leads(Number(each), each % 2n === 0n ? 'a' : 'b', each));
    }
    const events = timeline.events(500);
    assert.equal(events.length, 200);
    assert.equal(events.at(-1)?.epoch, '499');
  });
});

test('a member that was frozen blames no leader, unless no news follows', () => {
  const kindsAfter = (...news: readonly HeldRecord[]): readonly string[] => {
    const timeline = new Timeline((ms) => new Date(ms));
    timeline.tick(0);
    timeline.applied(leads(0, 'a', 1n, 10_000));
    timeline.tick(500);
    for (const each of news) timeline.applied(each);
    for (let ms = 20_000; ms <= 26_000; ms += 500) timeline.tick(ms);
    const events = timeline.events(26_000).slice(1);
    return events.map(({ kind }) => kind);
  };
  assert.deepEqual(kindsAfter(leads(20_000, 'a', 1n, 10_000)), ['frozen']);
  assert.deepEqual(kindsAfter(leads(20_000, 'b', 2n, 10_000)), ['frozen', 'leader']);
  assert.deepEqual(kindsAfter(), ['frozen', 'expired']);
});
