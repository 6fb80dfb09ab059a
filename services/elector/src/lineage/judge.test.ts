/** Tests how `judgeLineage` classifies one etcd read, given what was known before the read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Version } from '@herald/core';
import { fc } from '@herald/testbed/properties';
import type { LineageRead } from '../etcd/etcd.ts';
import {
  formatLostMark,
  formatMark,
  judgeLineage,
  lineageMax,
  markKey,
  readMark,
  type AcceptedLineage,
  type LineageVerdict,
} from './judge.ts';

const key = markKey('herald/elections');

function read(revision: bigint, mark?: string, clusterId = '7'): LineageRead {
  const revisions = { createRevision: 1n, modRevision: 1n, leaseId: 0n };
  return {
    clusterId,
    revision,
    markKey: mark === undefined ? undefined : { key, value: mark, ...revisions },
  };
}

const marked = (lineage: number, clusterId = '7'): string => formatMark({ lineage, clusterId });
const accepted = (lineage: number, revision: bigint): AcceptedLineage => ({
  clusterId: '7',
  lineage,
  revision,
  markRevision: 1n,
});
const gossipAt = (lineage: number, epoch: bigint): Version => ({
  lineage,
  epoch,
  sequence: epoch,
  renewal: 0,
});
const starting = { accepted: undefined, versions: [] };

function assertLost(verdict: LineageVerdict, says: RegExp, lineage: number): void {
  assert.ok(verdict.kind === 'lost', `lost, not ${verdict.kind}`);
  assert.match(verdict.detail, says);
  assert.equal(verdict.lineage, lineage, 'only a higher lineage leads out');
}

test('an etcd without a lineage key counts as new if the elector knows of no earlier data', () => {
  assert.equal(judgeLineage(read(1n), starting).kind, 'unmarked');
});

test('P2: an etcd without a lineage key counts as wiped if gossip has any record', () => {
  const verdict = judgeLineage(read(9_000n), { accepted: undefined, versions: [gossipAt(3, 2n)] });
  assertLost(verdict, /has no marker key, but the members know version 3\.2\.2\.0/, 3);
});

test('P2: data loss is detected if the lineage key disappears from etcd', () => {
  const verdict = judgeLineage(read(9_000n), { accepted: accepted(2, 8n), versions: [] });
  assertLost(verdict, /its marker key is gone/, 2);
});

test('P2: data loss is detected if the lineage key contains a different etcd cluster id', () => {
  assertLost(judgeLineage(read(9n, marked(1), '8'), starting), /marked by cluster 7, and is/, 1);
});

test('P2: a restore is detected from a restarted Raft log, even if the cluster id is unchanged', () => {
  // Written at revision 20, when the log had 23 entries.
  const mark = formatMark({ lineage: 1, clusterId: '7', surplus: 3n });
  const revisions = { createRevision: 20n, modRevision: 20n, leaseId: 0n };
  const at = (revision: bigint, index?: bigint): LineageRead => ({
    clusterId: '7',
    revision,
    markKey: { key, value: mark, ...revisions },
    raftLog: index === undefined ? undefined : { index, revision },
  });
  assertLost(judgeLineage(at(90n, 4n), starting), /restored from a backup/, 1);
  // A running elector detects the restore too, even if the revision was bumped beyond the highest that it has seen.
  const running = { accepted: accepted(1, 99n), versions: [] };
  assertLost(judgeLineage(at(1_000_090n, 4n), running), /restored from a backup/, 1);

  const isAccepted = (read: LineageRead): boolean =>
    judgeLineage(read, starting).kind === 'accepted';
  assert.ok(isAccepted(at(20n, 23n)));
  assert.ok(isAccepted(at(90n, 500n)), 'entries without a revision, such as leases');
  assert.ok(isAccepted(at(90n)), 'etcd does not say');
  // A member that was added a moment ago has no data yet.
  assert.ok(isAccepted({ ...at(90n), raftLog: { index: 0n, revision: 1n } }));
});

test('P2: a data loss recorded in the lineage key makes older Herald versions refuse etcd too', () => {
  const value = formatLostMark(2, 'its revision went back');
  assertLost(judgeLineage(read(9n, value), starting), /^its revision went back$/, 2);
  assertLost(judgeLineage(read(9n, value, '0'), starting), /^its revision went back$/, 2);
  // Earlier builds know only these three fields, and conclude that the mark came from a backup.
  const { herald, lineage, clusterId } = JSON.parse(value) as Record<string, unknown>;
  assert.deepEqual([herald, lineage, clusterId], [1, 2, '0']);
  assert.ok(Buffer.byteLength(formatLostMark(lineageMax, 'x'.repeat(5_000))) < 1_024);
});

test('the format of the lineage key is backward and forward compatible', () => {
  const earlier = '{"herald":1,"lineage":4,"clusterId":"7"}';
  assert.equal(judgeLineage(read(9n, earlier), starting).kind, 'accepted');
  const mark = { lineage: 4, clusterId: '7' };
  const { surplus, ...known } = JSON.parse(formatMark({ ...mark, surplus: -5n })) as object & {
    surplus: unknown;
  };
  assert.deepEqual(known, JSON.parse(earlier));
  assert.equal(surplus, '-5');
  assert.equal(readMark(formatMark({ ...mark, surplus: -5n }))?.surplus, -5n);
});

test("P2: data loss is detected if etcd's lineage or revision decreases", () => {
  const before = { accepted: accepted(2, 8n), versions: [] };
  assertLost(judgeLineage(read(9n, marked(1)), before), /lineage went back from 2 to 1/, 2);
  assertLost(judgeLineage(read(7n, marked(2)), before), /revision went back from 8 to 7/, 2);
  assert.equal(judgeLineage(read(8n, marked(2)), before).kind, 'accepted');
});

test('P2.4: data loss is detected if gossip has a higher revision or lineage than etcd', () => {
  // A standby that was cut off from etcd has accepted a history, but has not read its last revisions.
  for (const known of [undefined, accepted(2, 6n)]) {
    const before = { accepted: known, versions: [gossipAt(2, 5n), gossipAt(2, 8n)] };
    assertLost(judgeLineage(read(7n, marked(2)), before), /revision 8, .* only at revision 7/, 2);
    assert.equal(judgeLineage(read(8n, marked(2)), before).kind, 'accepted');
    assert.equal(judgeLineage(read(7n, marked(3)), before).kind, 'accepted');
    const raised = { accepted: known, versions: [gossipAt(3, 5n)] };
    assertLost(judgeLineage(read(9n, marked(2)), raised), /members are at lineage 3, etcd at 2/, 3);
  }
});

test('a different etcd cluster is refused until its lineage key has a higher lineage', () => {
  const before = { accepted: accepted(2, 8n), versions: [] };
  const verdict = judgeLineage(read(3n, marked(2, '8'), '8'), before);
  assertLost(verdict, /belongs to cluster 8, and was cluster 7 before/, 2);
  assert.ok(verdict.kind === 'lost' && verdict.isElsewhere);
  const raised = judgeLineage(read(3n, marked(3, '8'), '8'), before);
  assert.ok(raised.kind === 'accepted');
  assert.deepEqual(raised.accepted, { clusterId: '8', lineage: 3, markRevision: 1n, revision: 3n });
});

test('a malformed value in the lineage key is never accepted', () => {
  for (const value of ['', '{}', 'null', '{"herald":2,"lineage":9,"clusterId":"7"}', '[1]']) {
    assertLost(
      judgeLineage(read(9n, value), starting),
      /holds a value that Herald did not write/,
      0,
    );
  }
  assert.equal(readMark('x'.repeat(5_000)), undefined);
  assert.equal(readMark(`{"herald":1,"lineage":${lineageMax + 1},"clusterId":"7"}`), undefined);
});

test('P2: the accepted (lineage, revision) never decreases, for any sequence of reads', async () => {
  const value = fc.oneof(
    fc.constant(undefined),
    fc.constant('garbage'),
    fc.tuple(fc.nat(3), fc.constantFrom('7', '8')).map(([lineage, id]) => marked(lineage, id)),
  );
  const reads = fc.array(
    fc.tuple(fc.bigInt({ min: 1n, max: 9n }), value, fc.constantFrom('7', '8')),
  );
  await fc.assert(
    fc.property(reads, fc.option(fc.nat(3), { nil: undefined }), (sequence, tierLineage) => {
      const gossip = tierLineage === undefined ? undefined : gossipAt(tierLineage, 5n);
      let last: AcceptedLineage | undefined;
      for (const [revision, mark, clusterId] of sequence) {
        const verdict = judgeLineage(read(revision, mark, clusterId), {
          accepted: last,
          versions: gossip ? [gossip] : [],
        });
        if (verdict.kind !== 'accepted') {
          const least = Math.max(last?.lineage ?? 0, gossip?.lineage ?? 0);
          if (verdict.kind === 'lost') assert.ok(verdict.lineage >= least);
          continue;
        }
        const next = verdict.accepted;
        if (last?.lineage === next.lineage) {
          assert.equal(next.clusterId, last.clusterId);
          assert.ok(next.revision >= last.revision);
        }
        assert.ok(next.lineage >= (last?.lineage ?? 0));
        assert.equal(readMark(mark ?? '')?.clusterId, clusterId);
        last = next;
      }
    }),
  );
});
