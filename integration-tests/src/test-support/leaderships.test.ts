/** The checker of P1 detects violations. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { SeenLeadership } from './programs/protocol.ts';
import { findBrokenInLogs, findBrokenLeaderships, longestVacancyMs } from './leaderships.ts';
import { Overlaps } from './overlaps.ts';

function led(
  electorId: string,
  epoch: bigint,
  firstMs: number,
  lastMs: number,
  lineage = 0,
): SeenLeadership {
  return { election: 'payments', electorId, lineage, epoch, firstMs, lastMs, hasEnded: true };
}

describe('findBrokenLeaderships', () => {
  it('accepts leaders that follow each other', () => {
    const seen = [led('b', 5n, 20.1, 30), led('a', 3n, 0, 20), led('a', 9n, 31, 31)];
    assert.deepEqual(findBrokenLeaderships(seen), []);
  });

  it('finds an overlap, even with a much earlier leadership', () => {
    const seen = [led('a', 3n, 0, 100), led('b', 5n, 20, 30), led('c', 7n, 99, 120)];
    const broken = findBrokenLeaderships(seen);
    assert.equal(broken.length, 2);
    assert.match(broken[0] ?? '', /two leaders at once for 10\.000 ms: a \(epoch 3.* and b/);
    assert.match(broken[1] ?? '', /two leaders at once for 1\.000 ms: a \(epoch 3.* and c/);
  });

  it('finds two electors that led at the same sample', () => {
    assert.match(findBrokenLeaderships([led('a', 3n, 0, 1), led('b', 5n, 1, 2)]).join(), /at once/);
  });

  it('finds an epoch that does not grow, and an epoch that two electors claim', () => {
    assert.match(findBrokenLeaderships([led('a', 5n, 0, 1), led('b', 3n, 2, 3)])[0] ?? '', /grow/);
    assert.match(findBrokenLeaderships([led('a', 5n, 0, 1), led('b', 5n, 2, 3)])[0] ?? '', /grow/);
  });

  it('accepts simultaneous leaders of different elections', () => {
    const other = { ...led('b', 3n, 0, 100), election: 'payments-archive' };
    assert.deepEqual(findBrokenLeaderships([led('a', 5n, 0, 100), other]), []);
  });

  it('compares epochs within one lineage of etcd', () => {
    assert.deepEqual(findBrokenLeaderships([led('a', 9n, 0, 1), led('b', 3n, 2, 3, 1)]), []);
    const back = [led('a', 3n, 0, 1, 1), led('b', 9n, 2, 3)];
    assert.match(
      findBrokenLeaderships(back)[0] ?? '',
      /epoch 3 of lineage 1.*epoch 9 of lineage 0/,
    );
  });
});

it('findBrokenInLogs finds a leadership that never ended, and an epoch that does not grow', () => {
  const a = { electorId: 'a', epoch: 3n, startMs: 0, endMs: 10 };
  const b = { electorId: 'b', epoch: 5n, startMs: 20, endMs: undefined };
  assert.deepEqual(findBrokenInLogs([b, a]), []);
  assert.match(findBrokenInLogs([b, { ...a, endMs: undefined }]).join(), /two leaders at once/);
  assert.match(findBrokenInLogs([{ ...b, epoch: 3n }, a]).join(), /did not grow/);
});

describe('Overlaps', () => {
  const [former, next] = [led('a', 3n, 0, 25), led('b', 5n, 20, 90)];
  const overlapsWhere = (heardAtMs: number): Overlaps => {
    const overlaps = new Overlaps();
    const version = { lineage: 0, epoch: 5n, sequence: 5n, renewal: 0 };
    const record = { election: 'payments', version, leaderId: 'b' };
    overlaps.begin(true);
    overlaps.addUpdate('a', { record, atMs: heardAtMs });
    return overlaps;
  };

  it('excuses a leader that continued until it heard of its successor, and keeps excusing it in later rows', () => {
    const overlaps = overlapsWhere(25);
    assert.deepEqual(findBrokenLeaderships([former, next], overlaps.isExcused), []);
    assert.equal(overlaps.longestMs, 5);
    overlaps.begin(false);
    assert.deepEqual(findBrokenLeaderships([former, next], overlaps.isExcused), []);
  });

  it('reports a leader that continued after that, never heard of its successor, or overlapped without a fault of etcd', () => {
    const strict = overlapsWhere(25);
    strict.begin(false);
    for (const overlaps of [overlapsWhere(24), new Overlaps(), strict])
      assert.equal(findBrokenLeaderships([former, next], overlaps.isExcused).length, 1);
  });
});

it('longestVacancyMs measures the longest gap between leaders since a given time', () => {
  const seen = [led('c', 7n, 60, 90), led('a', 3n, 0, 10), led('b', 5n, 35, 40)];
  assert.equal(longestVacancyMs(seen, 0), 25);
  assert.equal(longestVacancyMs(seen, 20), 20);
});
