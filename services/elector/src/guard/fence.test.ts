import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { ElectorError } from '../errors.ts';
import { compareTokens, fence, type FencingToken } from './fence.ts';

const token: fc.Arbitrary<FencingToken> = fc.record(
  { lineage: fc.nat({ max: 3 }), epoch: fc.bigInt({ min: 0n, max: 8n }) },
  { noNullPrototype: true },
);

describe('a fence', () => {
  it('P8: admits a leadership exactly when it has admitted no later one', async () => {
    await fc.assert(
      fc.property(fc.array(token, { maxLength: 30 }), (tokens) => {
        const store = fence();
        let latest: FencingToken | undefined;
        for (const each of tokens) {
          const isInTime = latest === undefined || compareTokens(each, latest) >= 0;
          if (isInTime) {
            store.admit(each);
            latest = each;
          } else {
            assert.throws(
              () => store.admit(each),
              (error) => error instanceof ElectorError && error.code === 'STALE_EPOCH',
            );
          }
          assert.deepEqual(store.highest, latest);
        }
      }),
    );
  });

  it('orders leaderships by lineage first, because an epoch counts within one history of etcd', async () => {
    await fc.assert(
      fc.property(token, token, token, (a, b, c) => {
        assert.equal(Math.sign(compareTokens(a, b)) + Math.sign(compareTokens(b, a)), 0);
        assert.equal(compareTokens(a, b) === 0, a.lineage === b.lineage && a.epoch === b.epoch);
        if (a.lineage !== b.lineage) assert.equal(compareTokens(a, b) < 0, a.lineage < b.lineage);
        if (compareTokens(a, b) <= 0 && compareTokens(b, c) <= 0) {
          assert.ok(compareTokens(a, c) <= 0);
        }
      }),
    );
  });

  it('continues from the highest token that its store has seen', () => {
    const store = fence({ lineage: 1, epoch: 20n });
    assert.throws(() => store.admit({ lineage: 1, epoch: 19n }), {
      code: 'STALE_EPOCH',
      message: 'epoch 19 of lineage 1 is over: epoch 20 of lineage 1 has written since',
    });
    assert.throws(() => store.admit({ lineage: 0, epoch: 99n }), { code: 'STALE_EPOCH' });
    store.admit({ lineage: 1, epoch: 20n });
    store.admit({ lineage: 2, epoch: 3n });
    assert.deepEqual(store.highest, { lineage: 2, epoch: 3n });
  });

  it('compares tokens by value, even if drivers, headers or the environment give them as strings', () => {
    const store = fence({ lineage: '0', epoch: '9' });
    store.admit({ lineage: '0', epoch: '10' });
    for (const late of [
      { lineage: 0, epoch: 9n },
      { lineage: '0', epoch: '9' },
    ]) {
      assert.throws(() => store.admit(late), { code: 'STALE_EPOCH' });
    }
    store.admit({ lineage: 0n, epoch: 21 });
    assert.deepEqual(store.highest, { lineage: 0, epoch: 21n });
    assert.ok(compareTokens({ lineage: '10', epoch: '1' }, { lineage: '9', epoch: '2' }) > 0);
  });

  it('rejects anything that is not a token, and names the expected form', () => {
    const store = fence();
    const { lineage } = { lineage: 0 };
    assert.throws(() => store.admit({ lineage } as FencingToken), {
      code: 'INVALID_ARGUMENT',
      message: 'epoch: must be a whole number from 0 to 2^63 - 1, got undefined',
    });
    assert.throws(() => fence({ lineage, epoch: 2 ** 60 }), { code: 'INVALID_ARGUMENT' });
    assert.throws(() => compareTokens({ lineage, epoch: 1n }, { lineage, epoch: '1.5' }), {
      code: 'INVALID_ARGUMENT',
    });
    assert.equal(store.highest, undefined);
  });

  it("keeps a copy of the token, and not the caller's object", () => {
    const leadership = { lineage: 0, epoch: 5n, isLeader: () => true };
    const store = fence();
    store.admit(leadership);
    leadership.epoch = 9n;
    assert.deepEqual(store.highest, { lineage: 0, epoch: 5n });
  });
});
