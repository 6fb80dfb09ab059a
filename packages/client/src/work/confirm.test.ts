import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { HeraldClientError } from '../errors.ts';
import {
  claim,
  electorOf,
  failureOf,
  fixture,
  revocable,
  vacancy,
  version,
  type Fixture,
} from '../test-support/fixture.ts';
import { clientLimits } from '../base/tuning.ts';

/** Gives the leader record of `epoch` to node `a:1` and to its elector, which then leads for `leadsForMs`. */
function lead(f: Fixture, epoch: number, leadsForMs = 2_000): void {
  f.network.at('a:1').hold(claim(epoch));
  f.network.at(electorOf(epoch)).hold(claim(epoch));
  f.network.at(electorOf(epoch)).leadsUntilMs = f.clock.nowMs() + leadsForMs;
}

const confirmations = (f: Fixture): number =>
  f.network.questions.filter(({ what }) => what === 'confirm').length;
const codeOf = (error: unknown): string => HeraldClientError.from(error).code;

test('P4: verify asks the elector of the leader, and marks the result as verified', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7);
  f.network.at(electorOf(7)).latencyMs = 10;
  const call = f.client.getLeader({ verify: true });
  await f.clock.advance(10);
  const leader = await call;
  assert.equal(leader.verified, true);
  assert.equal(leader.epoch, 7n);
  // The elector's remaining time, minus the round trip.
  assert.equal(leader.validForMs, 1_980);
  assert.deepEqual(
    leader.attempts.map(({ what, outcome }) => [what, outcome]),
    [
      ['lookup', 'current'],
      ['confirm', 'leading'],
    ],
  );
});

test('every call with verify contacts the elector, but no node while the cache is fresh', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7);
  await f.client.getLeader();
  const asked = f.network.questions.length;
  const leader = await f.client.getLeader({ verify: true });
  assert.deepEqual(
    leader.attempts.map(({ what }) => what),
    ['confirm'],
  );
  await f.client.getLeader({ verify: true });
  assert.equal(f.network.questions.slice(asked).filter(({ what }) => what === 'confirm').length, 2);
});

test('P5: verify follows a newer record in a NOT_LEADER answer at once, and counts a redirect', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7, 0);
  f.network.at(electorOf(7)).hold(claim(9));
  f.network.at(electorOf(9)).hold(claim(9));
  f.network.at(electorOf(9)).leadsUntilMs = 2_000;
  const leader = await f.client.getLeader({ verify: true });
  assert.equal(leader.epoch, 9n);
  assert.equal(leader.verified, true);
  assert.equal(leader.redirects, 1);
  assert.equal(f.clock.nowMs(), 0);
  assert.equal(f.client.leader?.epoch, 9n, 'what an elector said is known from then on');
});

test('P5: verify retries with back-off until the deadline if NOT_LEADER carries no newer record', async () => {
  for (const hint of [claim(7), claim(7, { renewal: 5 }), claim(5)]) {
    await using f = fixture({ seeds: ['a:1'] });
    f.network.at('a:1').hold(claim(7));
    f.network.at(electorOf(7)).hold(hint);
    const error = failureOf(f.client.getLeader({ verify: true, timeoutMs: 2_000 }));
    await f.clock.advance(2_000);
    assert.equal((await error).code, 'NOT_LEADER');
    assert.equal((await error).redirects, 0);
    assert.match((await error).message, /elector-7:70 reports that it does not lead payments/);
    assert.ok(f.client.stats().confirms < 60, `${String(f.client.stats().confirms)} confirms`);
  }
});

test('P5: after a refusal, verify returns the successor as soon as the nodes know it', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7, 0);
  const call = f.client.getLeader({ verify: true });
  await f.clock.advance(300);
  lead(f, 9);
  await f.clock.advance(1_100);
  const leader = await call;
  assert.equal(leader.epoch, 9n);
  assert.equal(leader.verified, true);
});

test('P5: if the leader is dead, a call asks nodes until there is a successor', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7));
  f.network.at(electorOf(7)).behaviour = 'refuses';
  const call = f.client.getLeader({ verify: true });
  await f.clock.advance(500);
  f.network.at('a:1').hold(vacancy(7));
  await f.clock.advance(500);
  lead(f, 9);
  await f.clock.advance(1_100);
  assert.equal((await call).epoch, 9n);
});

test('P5: verify fails with UNREACHABLE if the elector is down, and with DEADLINE_EXCEEDED if it hangs', async () => {
  for (const [behaviour, code] of [
    ['refuses', 'UNREACHABLE'],
    ['hangs', 'DEADLINE_EXCEEDED'],
  ] as const) {
    await using f = fixture({ seeds: ['a:1'] });
    f.network.at('a:1').hold(claim(7));
    f.network.at(electorOf(7)).behaviour = behaviour;
    const error = failureOf(f.client.getLeader({ verify: true, timeoutMs: 1_500 }));
    await f.clock.advance(1_500);
    assert.equal((await error).code, code);
    assert.match((await error).message, /elector-7:70/);
  }
});

test('P4: verify fails with EXPIRED if the confirmation expired in transit', async () => {
  await using f = fixture({ seeds: ['a:1'], random: () => 0.99 });
  lead(f, 7, 600);
  f.network.at(electorOf(7)).latencyMs = 400;
  const failure = failureOf(f.client.getLeader({ verify: true, timeoutMs: 401 }));
  await f.clock.advance(401);
  const error = await failure;
  assert.equal(error.code, 'EXPIRED');
  assert.equal(error.attempts.at(-1)?.outcome, 'leading');
  assert.match(error.message, /had expired when they arrived/);
});

test('verify fails with an explanation if the leader is not an elector of Herald', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7, { electorAddress: undefined }));
  const error = await failureOf(f.client.getLeader({ verify: true }));
  assert.equal(error.code, 'REJECTED');
  assert.match(
    error.message,
    /l7 leads payments, but cannot be verified: it is not a Herald elector/,
  );
  assert.equal((await f.client.getLeader()).electorAddress, undefined);
});

test("verify succeeds if the elector still leads, even though the nodes' record has expired", async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7), 10_000);
  f.network.at(electorOf(7)).hold(claim(7, { renewal: 4 }));
  f.network.at(electorOf(7)).leadsUntilMs = 2_000;
  const leader = await f.client.getLeader({ verify: true });
  assert.equal(leader.status, 'current');
  assert.equal(leader.version.renewal, 4);
});

test('P5: a call follows at most five redirects from electors that keep naming newer leaders', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(1));
  for (let epoch = 1; epoch < 100; epoch++) f.network.at(electorOf(epoch)).hold(claim(epoch + 1));
  const error = failureOf(f.client.getLeader({ verify: true, timeoutMs: 2_000 }));
  await f.clock.advance(2_000);
  assert.equal((await error).redirects, clientLimits.redirectsMax);
  assert.equal((await error).code, 'NOT_LEADER');
});

test("P2: verify discards the elector's confirmation if the client has learnt of a newer leader", async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7);
  f.network.at(electorOf(7)).latencyMs = 100;
  await f.client.getLeader();
  const call = f.client.getLeader({ verify: true });
  await f.clock.advance(50);
  lead(f, 9);
  const newer = f.client.getLeader({ minEpoch: 9n });
  await f.clock.advance(0);
  assert.equal((await newer).epoch, 9n);
  await f.clock.advance(50);
  assert.equal((await call).epoch, 9n);
});

test('P5: a call stops backing off as soon as a successor is known', async () => {
  await using f = fixture({ seeds: ['a:1'], backoffBaseMs: 400, backoffCapMs: 400 });
  f.network.at('a:1').hold(claim(7, { validityMs: 60_000 }));
  f.network.at(electorOf(7)).behaviour = 'refuses';
  const call = f.client.getLeader({ verify: true });
  await f.clock.advance(1_000);
  const asked = f.clock.nowMs();
  lead(f, 9);
  await f.clock.advance(1);
  assert.equal((await call).epoch, 9n);
  assert.ok(f.clock.nowMs() - asked <= 1);
});

test('P4: verify succeeds only if the elector leads, has the newest record and has lease time left', async () => {
  for (const [what, held, fields, expected] of [
    ['as it should be', claim(7), {}, 7n],
    ['not leading', claim(7), { leading: false }, 'failed'],
    ['no time left', claim(7), { leadingForMs: 0 }, 'failed'],
    ['an older record', claim(5), {}, 'failed'],
    ['no record', undefined, {}, 'failed'],
  ] as const) {
    await using f = fixture({ seeds: ['a:1'] });
    const elector = f.network.at(electorOf(7));
    f.network.at('a:1').hold(claim(7));
    if (held !== undefined) elector.hold(held);
    const answer = {
      ...elector.confirm(claim(7).election, undefined),
      leading: true,
      leadingForMs: 1_000,
    };
    elector.confirm = () => ({ ...answer, ...fields });
    const call = f.client.getLeader({ verify: true, timeoutMs: 100 });
    const result = call.then(
      ({ epoch }) => epoch,
      (error: unknown) => (error instanceof HeraldClientError ? 'failed' : error),
    );
    await f.clock.advance(100);
    assert.equal(await result, expected, what);
  }
});

test('P5.10: a new leader cancels a pending verify request, but a renewal or a vacancy does not', async () => {
  for (const [update, expected] of [
    [claim(7, { renewal: 1 }), 'leading'],
    [vacancy(7), 'leading'],
    [claim(9), 'pending'],
    [{ ...claim(7), version: version(7, 7, 0, 1) }, 'pending'],
  ] as const) {
    const outcomes: string[] = [];
    await using f = fixture({
      seeds: ['a:1'],
      hooks: {
        onAttempt: ({ outcome, what }) => {
          if (what === 'confirm') outcomes.push(outcome);
        },
      },
    });
    lead(f, 7);
    f.network.at(electorOf(7)).latencyMs = 100;
    f.client.follow(() => undefined);
    const call = f.client.getLeader({ verify: true, timeoutMs: 150 }).catch(() => undefined);
    await f.clock.advance(50);
    f.network.at('a:1').hold(update);
    await f.clock.advance(100);
    await call;
    assert.equal(outcomes[0], expected);
  }
});

test('verify honours the retry delay of an overloaded elector', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7, 9_000);
  Object.assign(f.network.at(electorOf(7)), { behaviour: 'busy', pushbackMs: 2_000 });
  const call = failureOf(f.client.getLeader({ verify: true, timeoutMs: 2_500 }));
  await f.clock.advance(2_500);
  await call;
  const asked = f.network.questions.filter(({ what }) => what === 'confirm');
  assert.deepEqual(
    asked.map(({ atMs }) => atMs),
    [0, 2_000],
  );
});

test("if an elector's advertised address fails, verify tries the address that worked before", async () => {
  for (const [id, atSeed, expected] of [
    ['node-a-1', 'leads', ['elector-7:70', 'a:1', 'a:1']],
    ['node-a-1', 'fails', ['elector-7:70', 'a:1', 'elector-7:70']],
    ['node-a-1', 'waits', ['elector-7:70', 'a:1', 'elector-7:70']],
    ['another', 'leads', ['elector-7:70', 'elector-7:70', 'elector-7:70']],
  ] as const) {
    await using f = fixture({ seeds: ['a:1'] });
    const seed = f.network.at('a:1');
    seed.hold({ ...claim(7), leader: { ...claim(7).leader, id: parseNodeId(id) } });
    seed.leadsUntilMs = atSeed === 'leads' ? 9_000 : 0;
    if (atSeed === 'fails')
      seed.confirm = () => {
        throw new HeraldClientError('UNREACHABLE', 'reset');
      };
    f.network.at(electorOf(7)).behaviour = 'refuses';
    for (let count = 0; count < 2; count++) {
      const call = f.client.getLeader({ verify: true, timeoutMs: 500 }).catch((error: unknown) => {
        assert.ok(error instanceof HeraldClientError);
      });
      await f.clock.advance(500);
      await call;
    }
    const asked = f.network.questions.filter(({ what }) => what === 'confirm');
    assert.deepEqual(
      asked.slice(0, 3).map(({ endpoint }) => endpoint),
      expected,
    );
  }
});

test("P4: a new leader is not marked as verified by its predecessor's confirmation", async () => {
  for (const isAtOnce of [true, false]) {
    await using f = fixture({ seeds: ['a:1'] });
    lead(f, 7);
    f.network.at(electorOf(7)).hold(claim(7, { renewal: 1 }));
    const sealed = f.network.at('a:1').seal(claim(9));
    const hear = (): void =>
      f.client.hear({ carried: { sealed, ageMs: 0, hops: 0 }, endpoint: 'a:1', roundTripMs: 0 });
    // Renewal 1 arrives only with the elector's confirmation, so `hear` runs right after that confirmation.
    f.client.follow(() => {
      if (f.client.leader?.version.renewal !== 1) return;
      if (isAtOnce) hear();
      else queueMicrotask(hear);
    });
    const failure = failureOf(f.client.getLeader({ verify: true, timeoutMs: 100 }));
    await f.clock.advance(100);
    await failure;
    assert.equal(f.client.leader?.epoch, 9n);
  }
});

test('verify fails with a HeraldClientError if the record becomes untrusted during the request', async () => {
  const { distrust, trust } = revocable();
  await using f = fixture({ seeds: ['a:1'], trustedKeys: trust });
  lead(f, 7);
  f.network.at(electorOf(7)).latencyMs = 10;
  const failure = failureOf(f.client.getLeader({ verify: true, timeoutMs: 100 }));
  await f.clock.advance(5);
  distrust();
  assert.equal(f.client.leader, undefined);
  await f.clock.advance(200);
  assert.ok((await failure) instanceof HeraldClientError);
});

test('P5.13: calls that begin together share one confirmation, and each logs it', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7);
  await f.client.getLeader();
  const calls = Array.from({ length: 100 }, () => f.client.getLeader({ verify: true }));
  for (const { attempts, verified } of await Promise.all(calls))
    assert.deepEqual([verified, attempts.map(({ outcome }) => outcome)], [true, ['leading']]);
  assert.deepEqual([confirmations(f), f.client.stats().confirms], [1, 1]);
});

test('P5.13: a call does not use a confirmation that was sent before it began', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7);
  await f.client.getLeader();
  const elector = f.network.at(electorOf(7));
  elector.latencyMs = 10;
  const early = f.client.getLeader({ verify: true });
  await f.clock.advance(5);
  const late = f.client.getLeader({ verify: true, timeoutMs: 100 }).catch(codeOf);
  await f.clock.advance(5);
  elector.behaviour = 'hangs';
  await f.clock.advance(100);
  assert.equal((await early).verified, true);
  assert.equal(await late, 'DEADLINE_EXCEEDED');
});

test('P5.13: each call that shares a confirmation keeps its own time limit and abort', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7);
  await f.client.getLeader();
  f.network.at(electorOf(7)).latencyMs = 100;
  const aborting = new AbortController();
  const ends: string[] = [];
  for (const options of [{ signal: aborting.signal }, { timeoutMs: 50 }, {}]) {
    void f.client
      .getLeader({ verify: true, ...options })
      .then(() => 'verified', codeOf)
      .then((end) => ends.push(`${end} at ${String(f.clock.nowMs())}`));
  }
  await f.clock.advance(10);
  aborting.abort();
  await f.clock.advance(100);
  assert.deepEqual(ends, ['ABORTED at 10', 'DEADLINE_EXCEEDED at 50', 'verified at 100']);
  assert.equal(confirmations(f), 1);
});

test('P5.13: all calls ask again if their shared confirmation fails', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  lead(f, 7);
  await f.client.getLeader();
  const elector = Object.assign(f.network.at(electorOf(7)), { behaviour: 'refuses' });
  const calls = [1, 2].map(() => f.client.getLeader({ verify: true }));
  await f.clock.advance(0);
  elector.behaviour = 'answers';
  await f.clock.advance(1_000);
  for (const { attempts } of await Promise.all(calls)) {
    const own = attempts.filter(({ what }) => what === 'confirm');
    assert.deepEqual(
      own.map(({ outcome }) => outcome),
      ['unreachable', 'leading'],
    );
  }
});
