/** Elections without a leader cost nothing, make room for others, and are eventually forgotten. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import {
  Bench,
  contact,
  link1,
  ofKind,
  payments,
  push,
  sealed,
  sent,
  version,
} from '../test-support/fixtures.ts';
import type { PushMode } from '../frames.ts';
import { parseElectionName } from '../ids.ts';
import { limits } from '../limits.ts';
import { defaultTuning } from '../tuning.ts';
import { PlaneBench } from '../test-support/plane-bench.ts';

const { forgetMs, roundMs } = defaultTuning;
const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

describe('an election without a leader', () => {
  for (const vacancy of [true, false]) {
    const what = vacancy ? 'vacant' : 'long expired';
    it(`P6: is forgotten when it is ${what}, and an old copy does not bring it back`, () => {
      const [bench, other] = [new PlaneBench(), new PlaneBench()];
      const record = sealed({ version: version(5), vacancy });
      for (const { tree } of [bench, other]) tree.publish(record, 0, 0);
      bench.wake(forgetMs - minuteMs);
      assert.deepEqual(bench.heldVersion(), version(5));
      bench.take();
      bench.wake(forgetMs);
      assert.deepEqual(bench.plane.records.elections(), []);
      assert.equal(bench.plane.records.hash, new PlaneBench().plane.records.hash);
      assert.deepEqual(ofKind(bench.take(), 'forgotten'), [
        { kind: 'forgotten', election: payments, version: version(5) },
      ]);

      // A member that tidies a moment later still holds the record, and sends it.
      other.repair.receiveWant(link1, { kind: 'want', elections: [payments] }, forgetMs);
      const copies = sent(other.take(), 'push', link1).filter(({ mode }) => mode === 'repair');
      assert.equal(copies.length, 1);
      for (const copy of copies) bench.receive(link1, copy, forgetMs);
      assert.deepEqual(bench.plane.records.elections(), []);
      bench.receive(link1, push(sealed({ version: version(6) })), forgetMs);
      assert.deepEqual(bench.heldVersion(), version(6), 'a new leader is taken');
    });
  }

  it('is not forgotten just because a neighbour claims that its record is old', () => {
    const bench = new PlaneBench();
    bench.tree.publish(sealed({ version: version(1) }), 0, 0);
    bench.receive(link1, push(sealed({ version: version(1, 1) }), { ageMs: limits.ageMsMax }), 1);
    bench.wake(2 * minuteMs);
    assert.deepEqual(bench.heldVersion(), version(1, 1));
    bench.wake(hourMs + minuteMs);
    assert.deepEqual(bench.plane.records.elections(), []);
  });

  it('P6: causes requests only for a while, and adds nothing to later rounds', () => {
    const bench = new Bench({ tuning: { fanout: 0 } });
    for (const name of ['a', 'b', 'c']) bench.neighbour(contact(name));
    bench.input({ kind: 'publish', sealed: sealed({ version: version(1) }), ageMs: 0 });
    assert.ok(sent(bench.live(minuteMs), 'digest').length > 0);
    const later = ofKind(bench.live(20 * roundMs), 'send').map(({ frame }) => frame.kind);
    assert.deepEqual(new Set(later), new Set(['round']));
    assert.ok(later.length < 30, `${later.length} frames in 20 rounds`);
  });
});

describe('a member that holds the maximum number of elections', () => {
  const names = Array.from({ length: limits.electionsMax }, (_, n) => parseElectionName(`e${n}`));
  const late = parseElectionName('late');

  /**
   * Elections for which `isLed` is true have a leader. Any other election `n` has been vacant since
   * `n` ms.
   */
  function full(isLed: (n: number) => boolean): PlaneBench {
    const bench = new PlaneBench();
    names.forEach((election, n) => {
      const record = { version: version(1), election, validityMs: hourMs };
      bench.tree.publish(sealed({ ...record, vacancy: !isLed(n) }), 0, n);
    });
    return bench;
  }

  it('P6: evicts the oldest election without a leader for a newer one', () => {
    const bench = full((n) => n < 7);
    bench.receive(link1, push(sealed({ version: version(1), election: late })), 5000);
    const expected = new Set([...names, late]);
    expected.delete(parseElectionName('e7'));
    assert.deepEqual(new Set(bench.plane.records.elections()), expected);
  });

  it('P6: rejects an election that is older than all it holds, so that all members keep the same ones', () => {
    const bench = full(() => false);
    const old = push(sealed({ version: version(1), election: late }), { ageMs: 6000 });
    bench.receive(link1, old, 5000);
    assert.deepEqual(new Set(bench.plane.records.elections()), new Set(names));
  });

  it('P6: neither accepts nor requests another election while all of them have a leader', () => {
    const bench = full(() => true);
    bench.receive(link1, push(sealed({ version: version(1), election: late })), 5000);
    assert.deepEqual(new Set(bench.plane.records.elections()), new Set(names));
    assert.deepEqual(
      bench.take().filter(({ kind }) => kind === 'no-room'),
      [{ kind: 'no-room', election: late }],
    );
    const entries = [{ election: late, version: version(9) }];
    const digest = { kind: 'digest', after: undefined, upTo: undefined, entries } as const;
    bench.repair.receiveDigest(link1, digest, 5000);
    assert.deepEqual(sent(bench.take(), 'want'), []);
    const newer = push(sealed({ version: version(2), election: parseElectionName('e0') }));
    bench.receive(link1, newer, 5000);
    assert.deepEqual(bench.plane.held(parseElectionName('e0'))?.sealed.record.version, version(2));
  });
});

it('P3.5: the renewal of a record that seemed old on arrival is requested before it expires', () => {
  const bench = new PlaneBench();
  bench.receive(link1, push(sealed({ version: version(1) }), { ageMs: 1_900 }), 0);
  assert.deepEqual(bench.plane.records.wake(1_000), [payments]);
});

describe('P14.7: a late renewal', () => {
  /**
   * When the record of `payments` first counts as overdue, and as missed, while a record of one of
   * `count` other elections arrives every 100 ms.
   */
  const timesBeside = (
    issuer: string,
    count: number,
    arrival: { mode?: PushMode; ageMs?: number } = {},
  ): readonly (number | undefined)[] => {
    const bench = new PlaneBench();
    const { plane, tree } = bench;
    const renew = (n: number, nowMs: number): void => {
      const election = parseElectionName(`other-${n % count}`);
      const record = sealed({ version: version(1, nowMs), election, issuer });
      bench.receive(link1, push(record, nowMs === 0 ? {} : arrival), nowMs);
    };
    for (let n = 0; n < count; n++) renew(n, 0);
    tree.publish(sealed({ version: version(1) }), 0, 0);
    let [overdueMs, missedMs]: (number | undefined)[] = [];
    for (let nowMs = 100; nowMs < 3_000; nowMs += 100) {
      renew(nowMs / 100, nowMs);
      if (plane.records.isOverdue(() => true, nowMs)) overdueMs ??= nowMs;
      if (plane.records.wake(nowMs).includes(payments)) missedMs ??= nowMs;
    }
    return [overdueMs, missedMs];
  };

  it('is not requested while its slow issuer is renewing older records', () => {
    assert.deepEqual(timesBeside('elector-1', 40), [undefined, undefined]);
  });

  it('is requested if its issuer has passed it by', () => {
    assert.deepEqual(timesBeside('elector-1', 2), [1_600, 2_100]);
  });

  it('is requested if the older records arrive only as repairs', () => {
    assert.deepEqual(timesBeside('elector-1', 40, { mode: 'repair' }), [1_600, 2_100]);
  });

  it('P3.5: is requested in time if its link has failed in the middle of the renewals', () => {
    const bench = new PlaneBench();
    const election = parseElectionName('other');
    for (const renewal of [0, 1, 2]) {
      const ofBoth = { version: version(1, renewal) };
      bench.receive(link1, push(sealed({ ...ofBoth, election })), renewal * 1_000);
      if (renewal < 2) bench.receive(link1, push(sealed(ofBoth)), renewal * 1_000);
    }
    assert.deepEqual(bench.plane.records.wake(3_000), []);
    assert.deepEqual(bench.plane.records.wake(3_200), [payments]);
  });

  it('is promised to a peer that asks only once its issuer has paused', () => {
    const bench = new PlaneBench();
    const election = parseElectionName('other');
    bench.receive(link1, push(sealed({ version: version(1), election })), 0);
    bench.receive(link1, push(sealed({ version: version(1) })), 0);
    bench.receive(link1, push(sealed({ version: version(1, 1), election })), 1_500);
    const entries = [{ election: payments, version: version(1) }];
    const isPromisedAt = (nowMs: number): boolean | undefined => {
      const digest = { kind: 'digest', after: election, upTo: undefined, entries } as const;
      bench.repair.receiveDigest(link1, digest, nowMs);
      return bench.plane.peers.get(link1)?.awaited.has(payments);
    };
    assert.deepEqual([1_600, 2_000].map(isPromisedAt), [false, true]);
  });

  it('is not requested early because the last renewal along the tree is older', () => {
    const bench = new PlaneBench();
    for (const [renewal, mode] of (['eager', 'eager', 'repair'] as const).entries())
      bench.receive(
        link1,
        push(sealed({ version: version(1, renewal) }), { mode }),
        renewal * 1_000,
      );
    assert.deepEqual(bench.plane.records.wake(3_500), []);
  });

  it('P3.5: is requested if the older records trickle in through a slow relay', () => {
    assert.deepEqual(timesBeside('elector-1', 40, { ageMs: 300 }), [1_600, 2_100]);
  });

  it('is requested if only the records of another issuer arrive', () => {
    assert.deepEqual(timesBeside('elector-2', 40), [1_600, 2_100]);
  });
});
