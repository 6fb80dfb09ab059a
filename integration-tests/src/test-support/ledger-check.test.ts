/** The checker of writes detects violations. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { findBrokenWrites } from './ledger-check.ts';

const entry = (id: string, epoch: bigint, revision: bigint, lineage = 0) => {
  return { id, lineage, epoch, revision };
};

describe('findBrokenWrites', () => {
  it('accepts entries in the ledger, including unacknowledged ones', () => {
    const ledger = [entry('c', 9n, 30n), entry('a', 5n, 10n), entry('b', 5n, 20n)];
    assert.deepEqual(findBrokenWrites([entry('a', 5n, 10n)], ledger), {
      lost: [],
      overtaken: [],
      latest: { lineage: 0, epoch: 9n },
    });
  });

  it('finds an acknowledged write that is missing', () => {
    const { lost } = findBrokenWrites([entry('a', 5n, 10n)], [entry('b', 5n, 20n)]);
    assert.match(lost[0] ?? '', /write a was acknowledged by 0\.5/);
  });

  it('finds a leader that wrote after its successor, in this ledger or an earlier one', () => {
    const ledger = [entry('a', 5n, 10n), entry('late', 5n, 40n), entry('b', 9n, 30n)];
    assert.match(findBrokenWrites([], ledger).overtaken[0] ?? '', /0\.5 wrote late at 40/);
    const before = { lineage: 0, epoch: 9n };
    assert.equal(findBrokenWrites([], [entry('a', 5n, 10n)], before).overtaken.length, 1);
    assert.equal(findBrokenWrites([], [entry('a', 5n, 10n, 1)], before).overtaken.length, 0);
  });
});
