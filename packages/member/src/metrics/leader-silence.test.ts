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

test('an outage starts when the leader withdraws its record, unless the record had already expired', () => {
  const silence = new LeaderSilence();
  silence.applied(claim(1_000, 'a', 1n));
  silence.applied(claim(1_900, 'a', 1n, { validityMs: 0 }));
  silence.applied(claim(1_920, 'b', 2n));
  assert.equal(silence.totalMs(2_000), 20);
  silence.applied(vacancy(11_920, 'b', 2n));
  assert.equal(silence.unheardMs(11_920), 10_000);
  assert.equal(silence.totalMs(11_920), 10_020);
});

test('an outage is counted exactly once if the expired leader record is later renewed', () => {
  const silence = new LeaderSilence();
  silence.applied(claim(1_000, 'a', 1n));
  assert.equal(silence.totalMs(5_000), 4_000);
  silence.applied(claim(5_000, 'a', 1n, { issuer: 'b' }));
  assert.equal(silence.totalMs(5_500), 4_000);
  silence.applied(claim(6_000, 'b', 2n));
  assert.equal(silence.totalMs(6_000), 5_000);
});

test('no outage is counted for a leader whose records all come from another elector', () => {
  const silence = new LeaderSilence();
  for (const atMs of [1_000, 3_000, 5_000]) silence.applied(claim(atMs, 'x', 1n, { issuer: 'b' }));
  assert.equal(silence.unheardMs(8_500), undefined);
  silence.applied(claim(8_500, 'b', 2n));
  assert.equal(silence.totalMs(9_000), 500);
});
