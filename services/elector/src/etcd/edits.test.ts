import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitEdits, type KeyEdit } from './edits.ts';

function creations(count: number, valueBytes = 200): readonly KeyEdit[] {
  return Array.from({ length: count }, (_, index) => ({
    do: 'create',
    key: { key: `herald/default/election-${index}/1`, value: 'x'.repeat(valueBytes), leaseId: 1n },
  }));
}

test('1,000 keys on a new lease are created in one transaction', () => {
  assert.equal(splitEdits(creations(1_000), 0).length, 1);
});

test('P6.1: splitEdits() keeps each transaction within the size limit and at most 10,000 lease permission checks', () => {
  for (const [edits, keysOnLease] of [
    [creations(500), 500],
    [creations(1_000, 3_000), 0],
    [creations(2_000, 1), 0],
  ] as const) {
    const parts = splitEdits(edits, keysOnLease);
    assert.deepEqual(parts.flat(), edits);
    let existing: number = keysOnLease;
    for (const part of parts) {
      assert.ok(part.length * existing <= 10_000, `${part.length} puts beside ${existing} keys`);
      assert.ok(part.length <= 1_024 && JSON.stringify(part, ['key', 'value']).length < 2 ** 20);
      existing += part.length;
    }
  }
});
