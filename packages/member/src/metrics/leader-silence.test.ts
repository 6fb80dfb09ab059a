import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderSilence } from './leader-silence.ts';
import { claim, vacancy } from '../test-support/held-records.ts';

test("an outage is measured from the leader's last record, ignoring records published on its behalf", () => {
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

test("a leader's retraction marks the start of the outage only if its record was still valid", () => {
  const silence = new LeaderSilence();
  silence.applied(claim(1_000, 'a', 1n));
  silence.applied(claim(1_900, 'a', 1n, { validityMs: 0 }));
  silence.applied(claim(1_920, 'b', 2n));
  assert.equal(silence.totalMs(2_000), 20);
  silence.applied(vacancy(11_920, 'b', 2n));
  assert.equal(silence.unheardMs(11_920), 10_000);
  assert.equal(silence.totalMs(11_920), 10_020);
});

test('the total outage time neither drops nor counts time twice when an expired record is renewed', () => {
  const silence = new LeaderSilence();
  silence.applied(claim(1_000, 'a', 1n));
  assert.equal(silence.totalMs(5_000), 4_000);
  silence.applied(claim(5_000, 'a', 1n, { issuer: 'b' }));
  assert.equal(silence.totalMs(5_500), 4_000);
  silence.applied(claim(6_000, 'b', 2n));
  assert.equal(silence.totalMs(6_000), 5_000);
});

test('a leader that never publishes records itself has no outage while another elector publishes them', () => {
  const silence = new LeaderSilence();
  for (const atMs of [1_000, 3_000, 5_000]) silence.applied(claim(atMs, 'x', 1n, { issuer: 'b' }));
  assert.equal(silence.unheardMs(8_500), undefined);
  silence.applied(claim(8_500, 'b', 2n));
  assert.equal(silence.totalMs(9_000), 500);
});
