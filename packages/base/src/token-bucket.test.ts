import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { TokenBucket } from './token-bucket.ts';

test('a token bucket never admits more than its burst and rate allow', async () => {
  const waits = fc.array(fc.double({ min: 0, max: 400, noNaN: true }), { maxLength: 200 });
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 50 }),
      fc.integer({ min: 1, max: 20 }),
      waits,
      (perSecond, burst, all) => {
        const bucket = new TokenBucket({ perSecond, burst }, 0);
        let nowMs = 0;
        let taken = 0;
        for (const waitMs of all) {
          nowMs += waitMs;
          if (bucket.take(nowMs)) taken++;
          assert.ok(taken <= burst + (nowMs * perSecond) / 1_000 + 1e-6);
        }
      },
    ),
  );
});

test('a token bucket refills, and loses no tokens if the clock steps back', () => {
  const bucket = new TokenBucket({ perSecond: 10, burst: 2 }, 1_000);
  assert.deepEqual(
    [bucket.take(1_000), bucket.take(1_000), bucket.take(1_000)],
    [true, true, false],
  );
  assert.equal(bucket.take(0), false);
  assert.equal(bucket.take(1_100), true);
  assert.deepEqual(
    [bucket.take(9_000), bucket.take(9_000), bucket.take(9_000)],
    [true, true, false],
  );
});
