import assert from 'node:assert/strict';
import { test } from 'node:test';
import { transitMs } from './belief.ts';
import type { Observation } from './belief.ts';
import { claim, fixture, newBelief } from '../test-support/fixture.ts';

function observation(renewal: number, ageMs: number, receivedAtMs: number): Observation {
  const record = claim(7, { renewal });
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
  const belief = newBelief();
  belief.observe(observation(3, 100, 1_000));
  assert.equal(belief.known?.ageAtApplyMs, 102);
  assert.equal(belief.observe(observation(3, 10, 1_500)), 'same');
  assert.equal(belief.known.ageAtApplyMs, 102);
  assert.equal(belief.known.appliedAtMs, 1_000);
  assert.equal(belief.confirmedAtMs, 1_500);
  const older = belief.observe(observation(2, 0, 1_600));
  assert.equal(older, 'same', 'a renewal that is behind is no change that is behind');
  assert.equal(belief.known.sealed.record.version.renewal, 3);
});

test('P4: a client does not treat an answer that waited during its pause as fresh', async () => {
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
