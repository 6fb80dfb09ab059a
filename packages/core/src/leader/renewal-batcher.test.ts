/** P6.9: tests which renewals are batched at the root of the broadcast tree, and how long they are delayed. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseElectionName, type LinkId } from '../model/ids.ts';
import {
  link1,
  link2,
  link3,
  ofKind,
  push,
  sealed,
  version,
  type RecordParts,
} from '../test-support/fixtures.ts';
import { PlaneBench } from '../test-support/plane-bench.ts';

const [parentLink, childLink, otherChildLink] = [link1, link2, link3];

/** Builds a service's record. Service 0 sorts first, so its elector is the root of the tree. */
function record(service: number, renewal: number, parts: Partial<RecordParts> = {}) {
  const election = parseElectionName(`s${String(service).padStart(2, '0')}`);
  return sealed({ election, issuer: `e${service}`, version: version(1, renewal), ...parts });
}

/** A member that got the first record of each service at the time 0. */
function memberWith(services: number, place: 'root' | 'on the way', issuer?: string): PlaneBench {
  const bench = new PlaneBench();
  if (place === 'root') bench.tree.publish(record(0, 0), 0, 0);
  else bench.receive(parentLink, push(record(0, 0)), 0);
  for (let service = 1; service < services; service++)
    bench.receive(childLink, push(record(service, 0, issuer === undefined ? {} : { issuer })), 0);
  bench.wake(500);
  bench.take();
  return bench;
}

function linksPushed(bench: PlaneBench): LinkId[] {
  return ofKind(bench.take(), 'send').flatMap(({ frame, link }) =>
    frame.kind === 'push' ? link : [],
  );
}

describe('P6.9: renewal batching with more than ten services', () => {
  it('the root collects renewals for a ninth of the lease, then sends the batch on all tree links', () => {
    const bench = memberWith(11, 'root');
    bench.receive(childLink, push(record(1, 1)), 1_000);
    bench.receive(childLink, push(record(2, 1)), 1_200);
    bench.wake(1_330);
    assert.deepEqual(linksPushed(bench), []);
    assert.equal(Math.round(bench.tree.nextWakeMs), 1_333);
    bench.wake(1_334);
    const effects = bench.take();
    assert.deepEqual(ofKind(effects, 'gathered')[0]?.records, [record(1, 1), record(2, 1)]);
    assert.equal(ofKind(effects, 'send').length, 2 * 3);
  });

  it('a member forwards a renewal to its parent at once, and to its children when the batch arrives', () => {
    const bench = memberWith(11, 'on the way');
    bench.receive(childLink, push(record(1, 1)), 1_000);
    assert.deepEqual(linksPushed(bench), [parentLink]);
    const copy = record(1, 1);
    bench.receive(parentLink, push(copy), 1_300);
    const sends = ofKind(bench.take(), 'send');
    assert.deepEqual(
      sends.map(({ link }) => link),
      [childLink, otherChildLink],
    );
    assert.ok(sends.every(({ frame }) => frame.kind === 'push' && frame.sealed === copy));
    bench.wake(1_600);
    assert.deepEqual(linksPushed(bench), []);
  });

  it('P4.3: a duplicate with a different validity or issuer does not replace the queued renewal', () => {
    for (const parts of [{ validityMs: 60_000 }, { issuer: 'e2' }]) {
      const bench = memberWith(11, 'on the way');
      const first = record(1, 1);
      bench.receive(childLink, push(first), 1_000);
      bench.take();
      bench.receive(parentLink, push(record(1, 1, parts)), 1_300);
      const sent = ofKind(bench.take(), 'send').flatMap(({ frame }) =>
        frame.kind === 'push' ? frame.sealed : [],
      );
      assert.deepEqual(sent, [first, first]);
    }
  });

  it('if no batch arrives, a renewal is sent to the children once it is a sixth of the lease old', () => {
    const bench = memberWith(11, 'on the way');
    bench.receive(childLink, push(record(1, 1), { ageMs: 100 }), 1_100);
    bench.take();
    assert.equal(bench.tree.nextWakeMs, 1_500);
    bench.wake(1_500);
    assert.deepEqual(linksPushed(bench), [childLink, otherChildLink]);
  });

  it('a leaving member flushes its queued renewals', () => {
    const bench = memberWith(11, 'root');
    bench.receive(childLink, push(record(1, 1)), 1_000);
    bench.tree.pushAllPending(1_001);
    assert.equal(linksPushed(bench).length, 3);
  });

  for (const [what, frame, atMs] of [
    ['a change', push(record(1, 0, { version: version(2) })), 1_000],
    ['a retraction', push(record(1, 1, { validityMs: 0 })), 1_000],
    ['a shorter validity', push(record(1, 1, { validityMs: 1_500 })), 1_000],
    ['a late renewal', push(record(1, 1)), 1_600],
    ['a repair', push(record(1, 1), { mode: 'repair' }), 1_000],
  ] as const) {
    it(`${what} is forwarded at once, without batching`, () => {
      for (const place of ['root', 'on the way'] as const) {
        const bench = memberWith(11, place);
        bench.receive(childLink, frame, atMs);
        assert.deepEqual(linksPushed(bench), [parentLink, otherChildLink]);
      }
    });
  }
});

it('P6.9: renewals are not batched with ten or fewer electors, however many elections they lead', () => {
  for (const bench of [memberWith(10, 'root'), memberWith(50, 'root', 'e1')]) {
    bench.receive(childLink, push(record(1, 1)), 1_000);
    assert.deepEqual(linksPushed(bench), [parentLink, otherChildLink]);
  }
});
