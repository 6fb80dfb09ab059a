import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { Backoff } from './backoff.ts';
import { seededRandom } from './test-support/seeded-random.ts';

test('each delay is below a ceiling that doubles with every failure, up to capMs', async () => {
  await fc.assert(
    fc.property(fc.integer(), fc.integer({ min: 1, max: 100 }), (seed, failures) => {
      const random = seededRandom(seed);
      const backoff = new Backoff({ baseMs: 50, capMs: 2_000, random });
      for (let failure = 0; failure < failures; failure++) {
        const delayMs = backoff.nextMs();
        assert.ok(delayMs >= 0 && delayMs < Math.min(2_000, 50 * 2 ** failure));
      }
      backoff.reset();
      assert.ok(backoff.nextMs() < 50);
    }),
  );
});

test('a random generator that returns zeros does not cause a busy loop', () => {
  const backoff = new Backoff({ baseMs: 50, capMs: 2_000, random: () => 0 });
  assert.ok(backoff.nextMs() > 0);
});
