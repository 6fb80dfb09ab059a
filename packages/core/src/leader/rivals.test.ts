/** Records from two histories of etcd: a living leader's, and one with a later stamp and a lower epoch. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, contact, ofKind, payments, push, sealed, sent } from '../test-support/fixtures.ts';

const record = (lineage: number, epoch: bigint, renewal = 0) =>
  sealed({ version: { lineage, epoch, sequence: epoch, renewal } });
const [living, stray] = [record(10, 500n), record(20, 3n)];

function holding(first = living) {
  const bench = new Bench();
  const link = bench.inbound(contact('peer'));
  const receive = (sent: typeof living, ageMs = 0) =>
    bench.frame(link, push(sent, { ageMs, sentAtMs: bench.nowMs }));
  receive(first);
  return {
    bench,
    receive,
    lineage: () => bench.engine.held(payments)?.sealed.record.version.lineage,
  };
}

test('P2.8: a rival of a living leader is answered, and prevails only if it is renewed after that', () => {
  const { bench, lineage, receive } = holding();
  assert.deepEqual(
    sent(receive(stray), 'push').map((each) => each.sealed),
    [living],
  );
  bench.live(1_500);
  receive(stray, 1_500);
  assert.equal(lineage(), 10);
  receive(record(20, 3n, 1));
  assert.equal(lineage(), 20);
});

test('P2.8: a rival prevails at once over an expired record, unless it has ended before that one', () => {
  const { bench, lineage, receive } = holding();
  bench.live(4_000);
  receive(stray, 60_000);
  assert.equal(lineage(), 10);
  assert.equal(sent(receive(stray), 'push').length > 0, true);
  assert.equal(lineage(), 20);
});

test('P2.8: the answer is reported, but a predecessor or a successor is no rival', () => {
  assert.equal(ofKind(holding(stray).receive(living), 'rival').length, 1);
  const { lineage, receive } = holding();
  assert.deepEqual(ofKind(receive(record(5, 400n)), 'rival'), []);
  receive(record(20, 501n));
  assert.equal(lineage(), 20);
});
