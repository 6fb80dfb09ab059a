import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { link1, link2, push, sealed, sent, version } from '../test-support/fixtures.ts';
import type { DigestFrame, PushMode } from '../frames.ts';
import { parseElectionName } from '../ids.ts';
import type { ElectionName } from '../ids.ts';
import { PlaneBench } from '../test-support/plane-bench.ts';
import { fewRecordsMax } from './held-records.ts';

const many = fewRecordsMax + 1;
const nameOf = (n: number): ElectionName => parseElectionName(`shard-${1_000 + n}`);

/** Holds this many records, which all arrived at 0. */
function benchWith(count: number, issuerOf = (_n: number) => 'elector-1'): PlaneBench {
  const bench = new PlaneBench([link1, link2]);
  for (let n = 0; n < count; n++) {
    const record = sealed({ election: nameOf(n), version: version(1), issuer: issuerOf(n) });
    bench.receive(link1, push(record), 0);
  }
  bench.take();
  return bench;
}

const listed = (bench: PlaneBench): ElectionName[] =>
  sent(bench.take(), 'digest', link2).flatMap(({ entries }) => entries.map((it) => it.election));

function askedAt(bench: PlaneBench, nowMs: number): ElectionName[] {
  bench.repair.askAll(bench.plane.records.wake(nowMs), 0, nowMs);
  return listed(bench);
}

describe('P14.7: late renewals', () => {
  it('are all requested from an elector with few, and one from an elector with many', () => {
    assert.equal(askedAt(benchWith(fewRecordsMax), 2_100).length, fewRecordsMax);
    assert.equal(askedAt(benchWith(many), 2_100).length, 1);
  });

  it('are all requested if they come from many electors', () => {
    const bench = benchWith(many, (n) => `elector-${n % 2}`);
    assert.equal(askedAt(bench, 2_100).length, many);
  });

  it('are sampled for each elector, in a round too', () => {
    const bench = benchWith(2 * many, (n) => `elector-${n % 2}`);
    bench.repair.ask(link2, bench.plane.overdue(1_600));
    assert.equal(listed(bench).length, 2);
  });

  it('are sampled again until they expire', () => {
    const bench = benchWith(many);
    const counts = [2_100, 2_200, 2_350, 2_600, 3_000].map((ms) => askedAt(bench, ms).length);
    assert.deepEqual(counts, [1, 0, 1, 1, 0]);
    assert.equal(bench.repair.nextWakeMs, Infinity);
  });

  it('are all compared with a peer that repairs the sample, but not if the tree brings it', () => {
    const comparedAfter = (mode: PushMode): number => {
      const bench = benchWith(many);
      const [election] = askedAt(bench, 2_100);
      assert.ok(election);
      bench.receive(link2, push(sealed({ election, version: version(1, 1) }), { mode }), 2_110);
      return listed(bench).length;
    };
    assert.deepEqual([comparedAfter('repair'), comparedAfter('eager')], [many, 0]);
  });

  it('are neither promised to a peer nor wanted from it, unless they are few', () => {
    const answerOf = (count: number): readonly unknown[] => {
      const bench = benchWith(count);
      const entries = [0, 1].map((n) => ({ election: nameOf(n), version: version(1, n) }));
      const digest: DigestFrame = { kind: 'digest', after: undefined, upTo: nameOf(1), entries };
      bench.repair.receiveDigest(link2, digest, 2_100);
      return [bench.plane.peers.get(link2)?.awaited.size, sent(bench.take(), 'want').length];
    };
    assert.deepEqual(answerOf(fewRecordsMax), [2, 1]);
    assert.deepEqual(answerOf(many), [0, 0]);
  });
});

it('P14.7: hashes are not followed up while many elections change, but afterwards', () => {
  const comparedAfterChange = (count: number, delayMs: number): number => {
    const bench = benchWith(count);
    const record = sealed({ election: nameOf(0), version: version(2), issuer: 'elector-2' });
    bench.receive(link1, push(record), 5_000);
    bench.repair.hashDiffers(link2, 5_000 + delayMs);
    return listed(bench).length;
  };
  assert.equal(comparedAfterChange(many, 1_000), 0);
  assert.equal(comparedAfterChange(many, 1_500), many);
  assert.equal(comparedAfterChange(fewRecordsMax, 0), fewRecordsMax);
});
