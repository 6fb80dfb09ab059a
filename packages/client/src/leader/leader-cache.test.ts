import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElectionName, type LeaderRecord } from '@herald/core';
import { anyLeader, unmetRequirement, transitMs, type Observation } from './leader-cache.ts';
import { claim, fixture, newCache, vacancy, version } from '../test-support/fixture.ts';

function observation(renewal: number, ageMs: number, receivedAtMs: number): Observation {
  return arrivalOf(claim(7, { renewal }), ageMs, receivedAtMs);
}

function arrivalOf(record: LeaderRecord, ageMs = 0, receivedAtMs = 0): Observation {
  const sealed = { record, bytes: new Uint8Array(), keyId: '', signature: new Uint8Array() };
  const endpoint = 'a:1' as Observation['source']['endpoint'];
  const source = { endpoint, nodeId: record.issuer, via: 'lookup' } as const;
  return { carried: { sealed, ageMs, hops: 1 }, receivedAtMs, transitMs: 2, source };
}

test('P4: any delay beyond the usual round trip is added in full to the age of an answer', () => {
  assert.equal(transitMs(10, 0), 5, 'nothing to compare with: half');
  assert.equal(transitMs(10, 10), 5, 'as usual: half');
  assert.equal(transitMs(4, 10), 2, 'faster than usual: half');
  assert.equal(transitMs(900, 10), 895, 'a pause of 890 ms, which may have come after the answer');
});

test('P4: receiving the same record again never lowers its age', () => {
  const cache = newCache();
  cache.observe(observation(3, 100, 1_000));
  assert.equal(cache.known?.ageAtApplyMs, 102);
  assert.equal(cache.observe(observation(3, 10, 1_500)), 'same');
  assert.equal(cache.known.ageAtApplyMs, 102);
  assert.equal(cache.known.appliedAtMs, 1_000);
  assert.equal(cache.confirmedAtMs, 1_500);
  const older = cache.observe(observation(2, 0, 1_600));
  assert.equal(older, 'same', 'a renewal that is behind is no change that is behind');
  assert.equal(cache.known.sealed.record.version.renewal, 3);
});

test('P4: an answer that was delayed by a stall of the client is not treated as fresh', async () => {
  await using f = fixture({ seeds: ['a:1'], cacheMs: 0, attemptTimeoutMs: 10_000 });
  const node = f.network.at('a:1');
  node.hold(claim(7));
  node.latencyMs = 2;
  const quick = f.client.getLeader();
  await f.clock.advance(2);
  await quick;
  // The answer is fresh when it is sent, and is read 2.9 s later. The watch delivers nothing meanwhile.
  node.latencyMs = 2_900;
  const { carried } = observation(1, 0, 0);
  node.lie = (honest) => (f.clock.nowMs() < 2_902 ? honest : { ...honest, carried });
  const slow = f.client.getLeader({ timeoutMs: 5_000 });
  await f.clock.advance(2_900);
  const leader = await slow;
  assert.equal(leader.version.renewal, 1);
  assert.ok(leader.validForMs <= 102, String(leader.validForMs));
});

test('P2.3: the cache ignores older records and records of other elections', () => {
  const cache = newCache();
  cache.recheckTrust();
  assert.equal(cache.confirmedAtMs, -Infinity);
  cache.observe(arrivalOf(claim(7), 0, 100));
  const other = { ...claim(9), election: parseElectionName('reports') };
  const verdicts = [claim(5), other].map((record) => cache.observe(arrivalOf(record, 0, 200)));
  assert.deepEqual(verdicts, ['older', 'refused']);
  assert.deepEqual([cache.known?.sealed.record, cache.confirmedAtMs], [claim(7), 100]);
});

test("P4.2: validityMs is an exclusive limit on a record's age, while maxAgeMs is inclusive", () => {
  const cache = newCache();
  cache.observe(arrivalOf(claim(7), 98));
  const at = (nowMs: number, maxAgeMs = Infinity) =>
    unmetRequirement(cache.known, { ...anyLeader, maxAgeMs }, nowMs);
  assert.deepEqual([at(2_899), at(2_900)], [undefined, 'expired']);
  assert.deepEqual([at(0, 100), at(1, 100)], [undefined, 'too-old']);
});

test('after epochs restart, lineageOf treats the last old epoch as old until the new epochs approach it', () => {
  const cache = newCache();
  const lineages = [
    version(900),
    version(5, 5, 0, 1),
    version(898, 898, 0, 1),
    version(899, 899, 0, 1),
  ].map((each) => {
    cache.observe(arrivalOf({ ...claim(7), version: each }));
    return cache.lineageOf(900n);
  });
  assert.deepEqual(lineages, [0, 0, 0, 1]);
});

test("P5.8: signs.validUntilMs is the latest expiry among the current leader's records", () => {
  for (const [next, expectedMs] of [
    [version(7, 7, 1), 2_998],
    [version(8), 498],
    [version(7, 7, 0, 1), 498],
  ] as const) {
    const cache = newCache();
    cache.observe(arrivalOf(claim(7)));
    cache.observe(arrivalOf({ ...claim(7, { validityMs: 500 }), version: next }));
    assert.equal(cache.signs.validUntilMs, expectedMs);
  }
});

test('the cache reports a repeated rejection only once, and does not call removed listeners', () => {
  const cache = newCache();
  const calls: string[] = [];
  const stops = [
    cache.onChange(() => calls.push('change')),
    cache.onRefusal(() => calls.push('refusal')),
  ];
  const refuse = (name: string) =>
    cache.observe(arrivalOf({ ...claim(9), election: parseElectionName(name) }));
  cache.observe(arrivalOf(claim(7)));
  for (const name of ['reports', 'reports']) refuse(name);
  for (const stop of stops) stop();
  cache.observe(arrivalOf(claim(8)));
  refuse('mail');
  assert.deepEqual(calls, ['change', 'refusal']);
});

test('the cache reports etcd data loss only if a newly issued leader record has an older epoch', () => {
  const cache = newCache();
  cache.observe(arrivalOf(claim(7)));
  const kinds = [vacancy(5), claim(7), claim(5)].map((record) => {
    cache.observe(arrivalOf(record, 0, 2_000));
    return cache.refusal?.kind;
  });
  assert.deepEqual(kinds, [undefined, undefined, 'set-back']);
});
