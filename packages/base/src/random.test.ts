/** Seeded randomness is repeatable and uniform, and no element is picked twice. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { fc } from '@herald/testbed/properties';

import { jittered, pickOne, pickSome } from './random.ts';
import { seededRandom } from './test-support/seeded-random.ts';

describe('randomness', () => {
  it('the same seed gives the same sequence, and the next seed gives a different one', () => {
    const draw = (seed: number): number[] => Array.from({ length: 20 }, seededRandom(seed));
    assert.deepEqual(draw(7), draw(7));
    assert.notDeepEqual(draw(7), draw(8));
  });

  it('values are uniformly distributed over [0, 1)', () => {
    const random = seededRandom(3);
    const buckets = Array.from({ length: 10 }, () => 0);
    for (let n = 0; n < 100_000; n++) {
      const index = Math.floor(random() * 10);
      buckets[index] = (buckets[index] ?? NaN) + 1;
    }
    assert.equal(buckets.length, 10);
    for (const count of buckets) assert.ok(count > 9500 && count < 10_500, `${count}`);
  });

  it('pickSome returns up to count distinct elements without modifying the list', async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.nat({ max: 20 }), fc.nat({ max: 25 }), (seed, length, count) => {
        const items = Array.from({ length }, (_, n) => n);
        const picked = pickSome(items, count, seededRandom(seed));
        assert.equal(picked.length, Math.min(length, count));
        assert.equal(new Set(picked).size, picked.length);
        assert.ok(picked.every((item) => items.includes(item)));
        assert.ok(items.every((item, n) => item === n));
      }),
    );
    assert.equal(pickOne<number>([], seededRandom(1)), undefined);
    assert.deepEqual(pickSome([1, 2, 3], -1, seededRandom(1)), []);
  });

  it('pickSome picks every element with equal probability', () => {
    const random = seededRandom(5);
    const counts = [0, 0, 0, 0, 0];
    for (let n = 0; n < 10_000; n++) {
      for (const item of pickSome([0, 1, 2, 3, 4], 2, random)) {
        counts[item] = (counts[item] ?? NaN) + 1;
      }
    }
    for (const count of counts) assert.ok(count > 3800 && count < 4200, `${count}`);
  });

  it('jittered varies a value by up to the given fraction', () => {
    assert.equal(
      jittered(100, 0.2, () => 0),
      80,
    );
    assert.equal(
      jittered(100, 0.2, () => 0.5),
      100,
    );
  });
});
