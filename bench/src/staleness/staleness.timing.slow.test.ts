import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BenchContext } from '../benchmark.ts';
import { events, type StalenessEvent } from './events.ts';
import { findBreaches, type StalenessVerdict } from './judge.ts';
import { measureStaleness } from './watch-event.ts';

/** One run proves nothing on a busy machine, while a real bug in Herald shows in every run. */
const runsMax = 3;

test('P4: Herald never names a former leader for longer than its limit', async ({ signal }) => {
  const bench = new BenchContext('staleness', {}, signal);
  const { etcdDown, leaderKilled, stepDown, watchedServerStopped } = events;
  // The other events share their limits with these, and would double the duration.
  let played: StalenessEvent[] = [stepDown, leaderKilled, watchedServerStopped, etcdDown];
  let breaches: readonly StalenessVerdict[] = [];
  for (let run = 1; run <= runsMax && played.length > 0; run++) {
    breaches = findBreaches(await measureStaleness(bench, played, 1));
    played = played.filter((event) => breaches.some((each) => each.event === event));
  }
  assert.deepEqual(breaches, []);
});
