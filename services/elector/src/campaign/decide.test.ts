import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  compareVersions,
  parseAddress,
  parseElectionName,
  parseNodeId,
  type HeldRecord,
  type LeaderRecord,
  type Version,
} from '@herald/core';
import { encodeRecord } from '@herald/wire';
import { fc } from '@herald/testbed/properties';
import { formatProposal, readProposal } from '../candidates/candidate.ts';
import {
  decide,
  hasSuccessor,
  isUrgent,
  nextRenewal,
  versionOf,
  type OwnKey,
  type ThisElector,
  type Step,
} from './decide.ts';
import type { CandidateKey } from '../candidates/election-cache.ts';
import { mayVouch, overdueInMs, rereadAtMs, vouchedForMs } from './vouching.ts';

const election = parseElectionName('payments');
const self: ThisElector = {
  election,
  id: parseNodeId('me'),
  electorAddress: parseAddress('me:7400'),
  allowForeign: false,
  signingKeyId: '',
};

const candidateOf = (id: string): string =>
  formatProposal({
    id: parseNodeId(id),
    address: `${id}:80`,
    electorAddress: parseAddress(`${id}:7400`),
    metadata: {},
    ttlSeconds: 3,
    priority: 0,
  });

/** A candidate's id, its create revision, and its mod revision if that differs. */
type Queue = readonly (readonly [id: string, created: bigint, modified?: bigint])[];

interface Case {
  readonly revision: bigint;
  readonly queue?: Queue;
  readonly lineage?: number;
  readonly stamp?: number;
  /** The gossiped record before the read. It is also the current record, unless `now` is given. */
  readonly before?: HeldRecord | undefined;
  readonly now?: HeldRecord | undefined;
  readonly own?: bigint;
  readonly deletedAt?: bigint;
  /** Create revisions of keys without a lease. */
  readonly strays?: readonly bigint[];
  readonly self?: Partial<ThisElector>;
}

const keyOf = (createRevision: bigint, modRevision: bigint, value: string) => ({
  key: `p/${createRevision}`,
  leaseId: createRevision,
  createRevision,
  modRevision,
  value,
});

function viewOf({
  revision,
  queue = [],
  lineage = 0,
  stamp,
  before,
  deletedAt = 0n,
  strays = [],
}: Case) {
  const candidates = queue.map(([id, createRevision, modRevision = createRevision]) => {
    const value = id === 'foreign' ? 'somewhere:1' : candidateOf(id);
    const key = keyOf(createRevision, modRevision, value);
    return { ...key, proposal: readProposal(value, createRevision) };
  });
  const stray = strays.map((each) => ({ ...keyOf(each, each, candidateOf('dead')), leaseId: 0n }));
  return {
    lineage,
    stamp: stamp ?? lineage,
    revision,
    candidates,
    strays: stray,
    deletedAt,
    gossipBefore: before,
  };
}

const ownKey = (epoch: bigint, lineage = 0): OwnKey => ({ lineage, epoch });

function stepsOf(each: Case): readonly Step[] {
  const { before, now = before, own } = each;
  const seen = { self: { ...self, ...each.self }, view: viewOf(each), gossip: now };
  const isOverdue = overdueInMs(seen, 1_000, 0.5) <= 0;
  return decide({ ...seen, own: own === undefined ? undefined : ownKey(own), isOverdue });
}

/** Formats the steps as one line, such as `lead`, `vouch 5` or `vacancy 0.5.9.0`. */
function describeSteps(steps: readonly Step[]): string {
  return steps
    .map((step) => {
      if (step.do === 'resign') return `resign ${step.why}`;
      if (step.do === 'vouch') return `vouch ${step.leader.createRevision}`;
      if (step.do !== 'publish') return step.do;
      const { kind, version } = step.record;
      const isUnknown = step.record.kind === 'vacancy' && step.record.unknownHolder === true;
      const { lineage, epoch, sequence, renewal } = version;
      return `${isUnknown ? 'unknown' : kind} ${lineage}.${epoch}.${sequence}.${renewal}`;
    })
    .join(', ');
}

const decisionFor = (each: Case): string => describeSteps(stepsOf(each));

/** Builds a gossiped record that was issued at time 0. A leader record is valid for 3 s. */
function held(
  kind: 'leader' | 'vacancy' | 'unknown',
  version: Partial<Version>,
  issuer = parseNodeId('a'),
): HeldRecord {
  const full = { lineage: 0, epoch: 1n, sequence: version.epoch ?? 1n, renewal: 0, ...version };
  const base = { election, issuer, version: full };
  const leader = { id: issuer, address: '', metadata: {} };
  const record: LeaderRecord =
    kind === 'leader'
      ? { kind, ...base, leader, validityMs: 3_000 }
      : { kind: 'vacancy', ...base, ...(kind === 'unknown' && { unknownHolder: true }) };
  return { sealed: encodeRecord(record), appliedAtMs: 0, ageAtApplyMs: 0, hops: 0 };
}

describe("the elector's own candidacy", () => {
  test('P1.4: an elector leads only if its key has the lowest create revision', () => {
    const queue: Queue = [
      ['me', 5n],
      ['b', 7n],
    ];
    assert.equal(decisionFor({ revision: 9n, queue, own: 5n }), 'lead');
    assert.equal(decisionFor({ revision: 9n, queue: [['b', 4n], ...queue], own: 5n }), 'vouch 4');
  });

  test('an elector resigns if its key was deleted or replaced, or belongs to an older lineage', () => {
    assert.equal(decisionFor({ revision: 9n, own: 5n }), 'resign key-lost');
    assert.equal(decisionFor({ revision: 9n, queue: [['me', 6n]], own: 5n }), 'resign key-lost');
    assert.equal(
      decisionFor({ revision: 9n, queue: [['me', 5n]], own: 5n, lineage: 1 }),
      'resign lineage-raised',
    );
    // A key that is not created yet does not count as lost.
    assert.equal(decisionFor({ revision: 9n, own: 0n }), '');
  });

  test('P1: a candidate key without a lease blocks the election', () => {
    const queue: Queue = [['me', 5n]];
    assert.equal(decisionFor({ revision: 9n, queue, own: 5n, strays: [3n] }), '');
    assert.equal(
      decisionFor({ revision: 9n, queue: [['b', 4n], ...queue], own: 5n, strays: [7n] }),
      '',
    );
    assert.equal(
      decisionFor({ revision: 9n, queue: [], own: 5n, strays: [3n] }),
      'resign key-lost',
    );
  });

  test('P1: hasSuccessor() is true for a higher lineage, or for a higher epoch in the same lineage', () => {
    const successor = (version: Partial<Version>): boolean =>
      hasSuccessor(ownKey(5n, 1), { lineage: 1, epoch: 5n, sequence: 9n, renewal: 3, ...version });
    assert.deepEqual(
      [{}, { epoch: 6n }, { epoch: 4n }, { lineage: 2, epoch: 1n }, { lineage: 0, epoch: 9n }].map(
        successor,
      ),
      [false, true, false, true, false],
    );
  });
});

describe('the records that an elector publishes', () => {
  test('publishes nothing for an election without candidates or an earlier record', () => {
    assert.equal(decisionFor({ revision: 9n }), '');
  });

  test("publishes on the leader's behalf if the gossiped record is missing, outdated or overdue for renewal", () => {
    const queue: Queue = [
      ['a', 5n],
      ['b', 7n],
    ];
    for (const before of [undefined, held('leader', { epoch: 3n }), held('vacancy', { epoch: 4n })])
      assert.equal(decisionFor({ revision: 9n, queue, before }), 'vouch 5');
    const before = held('leader', { epoch: 5n, renewal: 7 });
    assert.equal(decisionFor({ revision: 9n, queue, before }), '');
    assert.equal(decisionFor({ revision: 9n, queue: [['a', 5n, 8n]], before }), 'vouch 5');
    assert.equal(
      decisionFor({ revision: 9n, queue, before: { ...before, ageAtApplyMs: 600 } }),
      'vouch 5',
    );
  });

  test('uses the revision of the last key deletion as the sequence of a no-leader record', () => {
    const before = held('leader', { epoch: 5n });
    assert.equal(decisionFor({ revision: 9n, before, deletedAt: 8n }), 'vacancy 0.5.8.0');
    assert.equal(decisionFor({ revision: 9n, before }), 'vacancy 0.5.9.0');
    assert.equal(decisionFor({ revision: 9n, before, deletedAt: 5n }), 'vacancy 0.5.9.0');
    assert.equal(
      decisionFor({ revision: 9n, before: held('vacancy', { epoch: 5n, sequence: 7n }) }),
      '',
    );
  });

  test('publishes nothing if gossip has delivered a record that is newer than the etcd read', () => {
    const view = viewOf({ revision: 9n, queue: [['a', 5n]] });
    const gossip = held('leader', { epoch: 12n });
    assert.equal(overdueInMs({ self, view, gossip }, 0, 1), Infinity);
    const now = held('leader', { epoch: 12n });
    assert.equal(decisionFor({ revision: 9n, now }), '');
    assert.equal(decisionFor({ revision: 9n, queue: [['a', 5n]], now }), '');
    // The key of b existed at the time of the read, but b became leader only afterwards.
    const queue: Queue = [
      ['a', 5n],
      ['b', 7n],
    ];
    assert.equal(decisionFor({ revision: 9n, queue, now: held('leader', { epoch: 7n }) }), '');
  });

  test("P2.4: treats etcd's data as lost if a read is older than a previously gossiped record", () => {
    const lost = (each: Case) => assert.equal(decisionFor(each), 'refuse');
    const queue: Queue = [['a', 5n]];
    lost({ revision: 9n, before: held('leader', { epoch: 12n }) });
    lost({ revision: 9n, before: held('vacancy', { epoch: 3n, sequence: 12n }) });
    lost({ revision: 9n, queue, before: held('leader', { epoch: 7n }) });
    lost({ revision: 9n, queue, before: held('vacancy', { epoch: 5n, sequence: 6n }) });
    lost({ revision: 9n, queue, before: held('leader', { epoch: 1n, lineage: 1 }) });
    lost({ revision: 9n, queue, own: 5n, before: held('leader', { epoch: 12n }) });
  });

  test('P2.4: reports the gossiped lineage in a refusal if that is higher than the lineage in etcd', () => {
    const before = held('leader', { epoch: 1n, lineage: 4 });
    const [step] = stepsOf({ revision: 9n, lineage: 2, before });
    assert.equal(step?.do === 'refuse' && step.lineage, 4);
  });

  test('P2.4: compares leaders by create revision first, and by mod revision second', () => {
    const before = held('leader', { epoch: 7n });
    assert.equal(decisionFor({ revision: 9n, queue: [['a', 5n, 8n]], before }), 'refuse');
    const changedLate = held('leader', { epoch: 3n, sequence: 8n });
    assert.equal(decisionFor({ revision: 9n, queue: [['a', 5n]], before: changedLate }), 'vouch 5');
  });

  test('P4.3: publishes nothing on behalf of a leader that has retracted its record', () => {
    const before = held('leader', { epoch: 5n });
    const sealed = encodeRecord({ ...before.sealed.record, validityMs: 0 } as LeaderRecord);
    assert.equal(
      decisionFor({ revision: 9n, queue: [['a', 5n]], before: { ...before, sealed } }),
      '',
    );
  });

  test('treats the leader as another elector unless both its id and its address match', () => {
    const queue: Queue = [['me', 5n]];
    assert.equal(decisionFor({ revision: 9n, queue }), '');
    for (const other of [{ id: parseNodeId('b') }, { electorAddress: parseAddress('b:7400') }])
      assert.equal(decisionFor({ revision: 9n, queue, self: other }), 'vouch 5');
  });

  test('P2.7: a foreign key gets the stamp, keeps it when that rises, and stays below a successor', () => {
    const lineageOf = (given: Partial<Case>): number => {
      const view = viewOf({ revision: 9n, queue: [['foreign', 5n]], stamp: 30, ...given });
      return versionOf(view, view.candidates[0]!).lineage;
    };
    assert.equal(lineageOf({}), 30);
    assert.equal(lineageOf({ before: held('leader', { epoch: 5n, lineage: 20 }) }), 20);
    assert.equal(
      lineageOf({
        queue: [
          ['foreign', 5n],
          ['a', 6n],
        ],
      }),
      0,
    );
  });

  test('ignores a gossiped record from a lower lineage', () => {
    const before = held('leader', { epoch: 500n });
    assert.equal(decisionFor({ revision: 9n, lineage: 1, before }), '');
    assert.equal(decisionFor({ revision: 9n, queue: [['a', 5n]], lineage: 1, before }), 'vouch 5');
  });

  test('P7.7: signed records do not name a non-Herald leader unless allowForeign is set', () => {
    const queue: Queue = [['foreign', 5n, 6n]];
    const signing = { signingKeyId: 'k' };
    assert.equal(decisionFor({ revision: 9n, queue }), 'vouch 5');
    assert.equal(
      decisionFor({ revision: 9n, queue, self: { ...signing, allowForeign: true } }),
      'vouch 5',
    );
    assert.equal(decisionFor({ revision: 9n, queue, self: signing }), 'unknown 0.5.6.0');
    const before = held('unknown', { epoch: 5n, sequence: 6n });
    assert.equal(decisionFor({ revision: 9n, queue, self: signing, before }), '');
    assert.equal(decisionFor({ revision: 9n, self: signing, before }), 'vacancy 0.5.9.0');
    const successor: Queue = [['foreign', 7n]];
    assert.equal(
      decisionFor({ revision: 9n, queue: successor, self: signing, before }),
      'unknown 0.7.7.0',
    );
    const changed: Queue = [['foreign', 5n, 8n]];
    assert.equal(
      decisionFor({ revision: 9n, queue: changed, self: signing, before }),
      'unknown 0.5.8.0',
    );
    const changedLate = held('leader', { epoch: 3n, sequence: 8n });
    assert.equal(
      decisionFor({ revision: 9n, queue, self: signing, before: changedLate }),
      'unknown 0.5.6.0',
    );
    assert.equal(
      decisionFor({ revision: 9n, queue, self: { ...signing, allowForeign: true }, before }),
      'vouch 5',
    );
    assert.equal(decisionFor({ revision: 9n, queue: [['a', 5n]], self: signing }), 'vouch 5');
  });

  test('P7.5: republishes its own vacancy record after the signing key is rotated', () => {
    const rotated = { signingKeyId: 'new' };
    const own = held('vacancy', { epoch: 7n, sequence: 9n }, self.id);
    assert.equal(decisionFor({ revision: 9n, before: own }), '');
    assert.equal(decisionFor({ revision: 9n, before: own, self: rotated }), 'vacancy 0.7.9.1');
    const others = held('vacancy', { epoch: 7n, sequence: 9n });
    assert.equal(decisionFor({ revision: 9n, before: others, self: rotated }), '');
  });
});

describe('P4.3: publishing a record on behalf of a leader', () => {
  const vouched = (id: string, termAgeMs: number, remainingMs: number): number => {
    const [leader] = viewOf({ revision: 9n, queue: [[id, 5n]] }).candidates;
    assert.ok(leader !== undefined);
    return vouchedForMs(leader.proposal, { raftTerm: '1', remainingMs, ttlMs: 3_000 }, termAgeMs);
  };

  test('publishing on behalf of a Herald leader requires proof of a lease renewal in the current Raft term', () => {
    assert.equal(vouched('a', 60_000, 2_000), 2_000);
    assert.equal(vouched('a', 60_000, 0), 0);
    assert.deepEqual([vouched('a', 3_999, 2_000), vouched('a', 4_000, 2_000)], [0, 2_000]);
    // After a Raft term change, a lease that is never renewed lasts for its TTL plus etcd's election timeout.
    const [ttlMs, electionTimeoutMs] = [3_000, 1_000];
    for (let ageMs = 0; ageMs < ttlMs + electionTimeoutMs; ageMs += 100) {
      const remainingMs = Math.floor((ttlMs + electionTimeoutMs - ageMs) / 1_000) * 1_000;
      assert.equal(vouched('a', ageMs, remainingMs), 0, `after ${ageMs} ms`);
    }
  });

  test('a record published on behalf of a non-Herald leader is valid for the rest of its lease', () => {
    assert.equal(vouched('foreign', 0, 2_000), 2_000);
  });
});

describe('how soon an elector reads the election after a change', () => {
  const view = (queue: Queue): readonly CandidateKey[] =>
    viewOf({ revision: 9n, queue }).candidates;
  const isUrgentAfterDeleting = (
    before: readonly CandidateKey[],
    gone: readonly bigint[],
    own?: bigint,
  ): boolean => {
    const left = before.filter((key) => !gone.includes(key.createRevision));
    return isUrgent(before, left, own === undefined ? undefined : ownKey(own));
  };
  const three: Queue = [
    ['a', 1n],
    ['b', 2n],
    ['me', 3n],
  ];

  test('reads immediately if it is the next leader', () => {
    assert.equal(isUrgentAfterDeleting(view(three), [1n, 2n], 3n), true);
    assert.equal(isUrgent([], view([['me', 3n]]), ownKey(3n)), true);
  });

  test('reads immediately if no known candidate is left', () => {
    assert.equal(isUrgentAfterDeleting(view([['a', 1n]]), [1n]), true);
    assert.equal(isUrgentAfterDeleting(view([]), []), true);
  });

  test('P1: reads immediately if its own key was deleted', () => {
    assert.equal(isUrgentAfterDeleting(view(three), [3n], 3n), true);
  });

  test('reads immediately if the next leader is not a Herald candidate', () => {
    assert.equal(
      isUrgentAfterDeleting(
        view([
          ['a', 1n],
          ['foreign', 2n],
          ['me', 3n],
        ]),
        [1n],
        3n,
      ),
      true,
    );
  });

  test('delays the read if another Herald elector takes over or the leader is unchanged', () => {
    assert.equal(isUrgentAfterDeleting(view(three), [1n], 3n), false);
    assert.equal(isUrgentAfterDeleting(view(three), [2n], 3n), false);
    assert.equal(
      isUrgentAfterDeleting(
        view([
          ['me', 1n],
          ['b', 2n],
        ]),
        [2n],
        1n,
      ),
      false,
    );
    assert.equal(
      isUrgentAfterDeleting(
        view([
          ['me', 1n],
          ['b', 2n],
        ]),
        [1n],
      ),
      false,
    );
  });
});

/** The candidates of one election at one etcd revision. */
interface Snapshot {
  readonly revision: bigint;
  readonly queue: readonly (readonly [string, bigint, bigint])[];
  readonly deletedAt: bigint;
}

function snapshotsOf(
  steps: readonly { kind: 'join' | 'leave' | 'change'; at: number }[],
): Snapshot[] {
  const snapshots: Snapshot[] = [{ revision: 1n, queue: [], deletedAt: 0n }];
  for (const { kind, at } of steps) {
    const last = snapshots.at(-1)!;
    const revision = last.revision + 1n;
    const index = last.queue.length === 0 ? 0 : at % last.queue.length;
    let { queue, deletedAt } = last;
    if (kind === 'join') queue = [...queue, ['a', revision, revision]];
    if (kind === 'leave' && queue.length > 0)
      [queue, deletedAt] = [queue.toSpliced(index, 1), revision];
    if (kind === 'change')
      queue = queue.map((key, i) => (i === index ? ['a', key[1], revision] : key));
    snapshots.push({ revision, queue, deletedAt });
  }
  return snapshots;
}

test("P2: published records converge monotonically on etcd's leader, in whatever order reads complete", async () => {
  const step = fc.record({
    kind: fc.constantFrom('join' as const, 'leave' as const, 'change' as const),
    at: fc.nat(10),
  });
  const reads = fc.array(fc.record({ skip: fc.nat(3), delay: fc.nat(3) }), { maxLength: 40 });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), reads, (steps, schedule) => {
      const snapshots = snapshotsOf(steps);
      let gossip: HeldRecord | undefined;
      /** Carries out the decision for a read that began when `before` was the gossiped record. */
      const act = (snapshot: Snapshot, before: HeldRecord | undefined): void => {
        for (const each of stepsOf({ ...snapshot, before, now: gossip })) {
          assert.ok(each.do === 'vouch' || each.do === 'publish', `${each.do} is none of these`);
          const version =
            each.do === 'vouch'
              ? nextRenewal(versionOf(viewOf(snapshot), each.leader), gossip)
              : each.record.version;
          const last = gossip?.sealed.record.version;
          assert.ok(last === undefined || compareVersions(version, last) > 0, 'it is news');
          gossip = held(each.do === 'vouch' ? 'leader' : 'vacancy', version);
        }
      };
      let begun = 0;
      /**
       * Reads in progress, each with the gossiped record at its start and the index of the state that it will return.
       */
      const pendingReads: { before: HeldRecord | undefined; index: number; dueAt: number }[] = [];
      schedule.forEach(({ skip, delay }, time) => {
        // A read is at least as new as its start time, and gossip contains only the results of earlier reads.
        begun = Math.min(begun + skip, snapshots.length - 1);
        pendingReads.push({ before: gossip, index: begun, dueAt: time + delay });
        for (const read of pendingReads.filter(({ dueAt }) => dueAt === time)) {
          act(snapshots[read.index]!, read.before);
        }
      });
      // After one last read by every observer, the gossiped record agrees with etcd.
      const last = snapshots.at(-1)!;
      act(last, gossip);
      assert.equal(decisionFor({ ...last, before: gossip }), '');
      const record = gossip?.sealed.record;
      assert.equal(record?.kind === 'leader', last.queue.length > 0);
      if (last.queue.length > 0) assert.equal(record?.version.epoch, last.queue[0]?.[1]);
    }),
    { numRuns: 300 },
  );
});

test("P4.3: an elector publishes on a leader's behalf only after the leader has had time to publish", () => {
  const queue: Queue = [
    ['a', 5n],
    ['b', 7n],
    ['foreign', 8n],
  ];
  const [a, b, foreign] = viewOf({ revision: 9n, queue }).candidates;
  const times = { atMs: 1_000, changedCount: 0 };
  const usual = { ...times, leader: b!, leaderBefore: b, isClosing: false };
  // Columns: name, overrides for the read, gossiped epoch, `expectedUntilMs`, expected step and time of the next read.
  for (const [name, change, epoch, expectedUntilMs, expected] of [
    ['silent', {}, 5n, 0, 'vouch 7, 1500'],
    ['first read', { leaderBefore: undefined }, 5n, 0, 'vouch 7, 1500'],
    ['new', { leaderBefore: a }, 5n, 0, 'wait, 1150'],
    ['new in a thousand', { leaderBefore: a, changedCount: 1_000 }, 5n, 0, 'wait, 1650'],
    ['new and foreign', { leader: foreign! }, 5n, 0, 'vouch 8, 1500'],
    ['new, while closing', { leaderBefore: a, isClosing: true }, 5n, 1_400, 'vouch 7, 1500'],
    ['busy', {}, 5n, 1_400, 'wait, 1400'],
    ['no longer busy', {}, 5n, 1_000, 'vouch 7, 1500'],
    ['busy only at the read', { isAllowed: false }, 5n, 0, 'wait, 1150'],
    ['busy, and has published', {}, 7n, 1_400, 'wait, 2100'],
    ['busy for longer than its record lasts', {}, 7n, 9_000, 'wait, 9000'],
  ] as const) {
    const read = { ...usual, ...change };
    const view = { ...viewOf({ revision: 9n }), candidates: [read.leader] };
    const gossip = held('leader', { epoch });
    const inMs = overdueInMs({ self, view, gossip }, read.atMs, 0.7);
    const plan = { isAllowed: mayVouch(read, read.atMs, expectedUntilMs), ...read };
    const steps = decide({ self, view, gossip, own: undefined, isOverdue: inMs <= 0 });
    const step = (plan.isAllowed && describeSteps(steps)) || 'wait';
    assert.equal(`${step}, ${rereadAtMs(plan, read.atMs + inMs, expectedUntilMs)}`, expected, name);
  }
});
