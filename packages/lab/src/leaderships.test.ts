import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Leaderships } from './leaderships.ts';

test('leaderships that follow each other do not overlap, in whatever order they are reported', () => {
  const leaderships = new Leaderships();
  leaderships.started('a', 5n, 100);
  leaderships.started('b', 9n, 200);
  assert.equal(leaderships.overlaps().length, 1);
  leaderships.ended('a', 199, 5n);
  assert.equal(leaderships.overlaps().length, 0);
  assert.equal(leaderships.current()?.electorId, 'b');
});

test('two overlapping leaderships are found, even with another between them', () => {
  const leaderships = new Leaderships();
  leaderships.started('a', 5n, 100);
  leaderships.started('b', 6n, 150);
  leaderships.ended('b', 160, 6n);
  leaderships.started('c', 7n, 170);
  leaderships.ended('a', 180);
  const pairs = leaderships.overlaps().map(([one, other]) => one.electorId + other.electorId);
  assert.deepEqual(pairs, ['ab', 'ac']);
});

test('a killed leader counts as leading until it died, under its own epoch', () => {
  const leaderships = new Leaderships();
  leaderships.started('a', 5n, 100);
  leaderships.ended('a', 300);
  assert.equal(leaderships.current(), undefined);
  assert.equal(leaderships.led('a', 5n, 250, 260), true);
  assert.equal(leaderships.led('a', 5n, 301, 400), false);
  assert.equal(leaderships.led('a', 6n, 250, 260), false);
  assert.equal(leaderships.led('b', 5n, 250, 260), false);
});

test('a paused elector that logs its end late counts as leading only until its deadline', () => {
  const leaderships = new Leaderships();
  const started = { msg: 'leadership started', epoch: '9007199254740993', monotonicMs: 100 };
  leaderships.read('a', started);
  leaderships.read('a', { msg: 'elector ready' });
  leaderships.read('a', {
    ...started,
    msg: 'leadership ended',
    monotonicMs: 900,
    leaderUntilMs: 400,
  });
  assert.deepEqual(leaderships.all, [
    { electorId: 'a', epoch: 9_007_199_254_740_993n, startMs: 100, endMs: 400 },
  ]);
});
