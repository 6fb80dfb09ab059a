import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderSilence } from './leader-silence.ts';
import { claim, vacancy } from '../test-support/held-records.ts';

test('a gap counts from the last own record, although another elector has vouched since', () => {
  const silence = new LeaderSilence();
  silence.applied(claim(1_000, 'a', 1n));
  silence.applied(claim(3_000, 'a', 1n, { issuer: 'b' }));
  assert.equal(silence.totalMs(5_999), 0, 'the leader may still renew');
  assert.equal(silence.totalMs(6_000), 5_000);
  silence.applied(vacancy(6_100, 'b', 1n));
  assert.equal(silence.totalMs(7_000), 6_000);
  assert.equal(silence.unheardMs(7_000), 6_000);
  silence.applied(claim(8_000, 'b', 2n));
  assert.equal(silence.totalMs(9_000), 7_000);
});

test('a graceful hand-over counts from the retraction, but a late retraction does not shorten a gap', () => {
  const silence = new LeaderSilence();
  silence.applied(claim(1_000, 'a', 1n));
  silence.applied(claim(1_900, 'a', 1n, { validityMs: 0 }));
  silence.applied(claim(1_920, 'b', 2n));
  assert.equal(silence.totalMs(2_000), 20);
  silence.applied(vacancy(11_920, 'b', 2n));
  assert.equal(silence.unheardMs(11_920), 10_000);
  assert.equal(silence.totalMs(11_920), 10_020);
});

test('the total does not fall if the same leader returns, and counts no time twice', () => {
  const silence = new LeaderSilence();
  silence.applied(claim(1_000, 'a', 1n));
  assert.equal(silence.totalMs(5_000), 4_000);
  silence.applied(claim(5_000, 'a', 1n, { issuer: 'b' }));
  assert.equal(silence.totalMs(5_500), 4_000);
  silence.applied(claim(6_000, 'b', 2n));
  assert.equal(silence.totalMs(6_000), 5_000);
});

test('the term of a leader that is only ever vouched for is no gap', () => {
  const silence = new LeaderSilence();
  for (const atMs of [1_000, 3_000, 5_000]) silence.applied(claim(atMs, 'x', 1n, { issuer: 'b' }));
  assert.equal(silence.unheardMs(8_500), undefined);
  silence.applied(claim(8_500, 'b', 2n));
  assert.equal(silence.totalMs(9_000), 500);
});
