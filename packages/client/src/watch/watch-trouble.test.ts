import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HeraldClientError } from '../errors.ts';
import { claim, failureOf, fixture, revocable, vacancy } from '../test-support/fixture.ts';

const mistakes = [
  ['refuses', 'UNREACHABLE', /check the seeds/],
  ['rejects', 'REJECTED', /not Herald nodes/],
  ['hangs', 'DEADLINE_EXCEEDED', /no answer came from a:1/],
  ['answers', 'NO_LEADER', /heard of election payments: check the name/],
] as const;

for (const [behaviour, code, advice] of mistakes) {
  test(`a watch reports ${code} to onTrouble once within 2 s, and keeps running`, async () => {
    await using f = fixture({ seeds: ['a:1'] });
    const node = f.network.at('a:1');
    node.behaviour = behaviour;
    const errors: HeraldClientError[] = [];
    const first = f.client.watchLeader({ onTrouble: (error) => errors.push(error) }).next();
    await f.clock.advance(2_001);
    assert.equal(errors[0]?.code, code);
    assert.match(errors[0].message, advice);
    await f.clock.advance(10_000);
    assert.equal(errors.length, 1);
    node.behaviour = 'answers';
    node.hold(claim(7, { validityMs: 60_000 }));
    await f.clock.advance(10_000);
    assert.equal((await first).value?.epoch, 7n);
  });
}

test('a watch reports records that no trusted key has signed', async () => {
  const { distrust, trust } = revocable();
  distrust();
  await using f = fixture({ seeds: ['a:1'], trustedKeys: trust });
  f.network.at('a:1').hold(claim(7));
  const codes: string[] = [];
  f.client.watchLeader({ onTrouble: ({ code }) => codes.push(code) });
  await f.clock.advance(2_001);
  assert.deepEqual(codes, ['UNTRUSTED']);
});

test('an open watch calls onTrouble only if the leader stays missing', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  const node = f.network.at('a:1');
  const codes: string[] = [];
  const watch = f.client.watchLeader({ onTrouble: ({ code }) => codes.push(code) });
  const reportsAfterVacancy = async (epoch: number, vacantMs: number): Promise<number> => {
    node.hold(claim(epoch, { validityMs: 60_000 }));
    await f.clock.advance(3_000);
    node.hold(vacancy(epoch));
    await f.clock.advance(vacantMs);
    return codes.length;
  };
  assert.equal(await reportsAfterVacancy(10, 1_500), 0);
  assert.equal(await reportsAfterVacancy(20, 4_100), 1);
  assert.equal(await reportsAfterVacancy(30, 4_100), 2);
  await watch.return?.();
  assert.equal(await reportsAfterVacancy(40, 4_100), 2);
});

test('without onTrouble, watches that receive no record emit one process warning', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => undefined);
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1');
  f.client.watchLeader();
  f.client.watchLeader();
  await f.clock.advance(10_000);
  assert.equal(warn.mock.callCount(), 1);
  assert.match(String(warn.mock.calls[0]?.arguments[0]), /NO_LEADER.*check the name/);
  assert.equal(f.client.stats().watchTrouble, 'a:1: has not heard of election payments');
});

test('closing the client cancels the onTrouble timers', async () => {
  const f = fixture();
  f.client.watchLeader({ onTrouble: () => undefined });
  await f.clock.advance(2_500);
  await f.client.close();
  assert.equal(f.clock.pendingTimers, 0);
});

test('onTrouble gets the error that a call of 2 s would throw, with the attempts', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').behaviour = 'refuses';
  const errors: HeraldClientError[] = [];
  f.client.watchLeader({ onTrouble: (error) => errors.push(error) });
  const thrown = failureOf(f.client.getLeader({ timeoutMs: 2_000 }));
  await f.clock.advance(2_001);
  const { attempts, cause, mayHaveRun, message } = errors[0]!;
  assert.equal(message, (await thrown).message);
  assert.deepEqual([attempts[0]?.outcome, cause, mayHaveRun], ['unreachable', undefined, false]);
});
