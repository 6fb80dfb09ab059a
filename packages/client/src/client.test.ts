import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress } from '@herald/core';
import { claim, type election, failureOf, fixture, vacancy } from './test-support/fixture.ts';

/** Counts the requests for the leader, including watches. */
function lookups(questions: readonly { readonly what: string }[]): number {
  return questions.filter(({ what }) => what === 'lookup' || what === 'watch').length;
}

test('P4: a result has the leader, the age of its record, and its remaining validity', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7), 100, 3);
  f.network.at('a:1').latencyMs = 10;
  const call = f.client.getLeader();
  await f.clock.advance(10);
  const leader = await call;
  assert.equal(leader.leaderId, 'l7');
  assert.equal(leader.address, 'leader-7:80');
  assert.deepEqual(leader.metadata, { zone: 'a' });
  assert.equal(leader.epoch, 7n);
  assert.equal(leader.hops, 3);
  assert.equal(leader.status, 'current');
  assert.equal(leader.cached, false);
  // 100 ms of initial age, plus 10 ms until the node answers, plus half of the 10 ms round trip.
  assert.equal(leader.ageMs, 115);
  assert.equal(leader.validForMs, 2_885);
  assert.deepEqual(
    leader.attempts.map(({ endpoint, outcome, durationMs }) => [endpoint, outcome, durationMs]),
    [['a:1', 'current', 10]],
  );

  await f.clock.advance(40);
  const again = await f.client.getLeader();
  assert.equal(again.cached, true);
  assert.equal(again.ageMs, 155);
  assert.equal(again.validForMs, 2_845);
});

test('P4: the answer of a node is reused for cacheMs, and not longer', async () => {
  await using f = fixture({ cacheMs: 500 });
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(claim(7), 0);
  await f.client.getLeader();
  await f.clock.advance(499);
  assert.equal((await f.client.getLeader()).cached, true);
  assert.equal(lookups(f.network.questions), 1);
  await f.clock.advance(1);
  assert.equal((await f.client.getLeader()).cached, false);
  assert.equal(lookups(f.network.questions), 2);
});

test('with cacheMs 0, every getLeader sends a request', async () => {
  await using f = fixture({ cacheMs: 0 });
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(claim(7), 0);
  await f.client.getLeader();
  await f.client.getLeader();
  assert.equal(lookups(f.network.questions), 2);
});

test('P4: an expired record is not served from the cache', async () => {
  await using f = fixture({ seeds: ['a:1'], cacheMs: 10_000 });
  f.network.at('a:1').hold(claim(7, { validityMs: 1_000 }));
  await f.client.getLeader();
  await f.clock.advance(999);
  assert.equal((await f.client.getLeader()).cached, true);
  await f.clock.advance(2);
  f.network.at('a:1').hold(claim(7, { renewal: 1 }));
  const leader = await f.client.getLeader();
  assert.equal(leader.cached, false);
  assert.equal(leader.version.renewal, 1);
});

test('P6: one lookup answers 1000 concurrent calls', async () => {
  await using f = fixture();
  for (const seed of ['a:1', 'b:1', 'c:1']) {
    f.network.at(seed).hold(claim(7));
    f.network.at(seed).latencyMs = 5;
  }
  const calls = Array.from({ length: 1_000 }, () => f.client.getLeader());
  await f.clock.advance(5);
  const leaders = await Promise.all(calls);
  assert.ok(leaders.every(({ epoch }) => epoch === 7n));
  assert.equal(lookups(f.network.questions), 1);
});

test('P6: during a failover 1000 waiting calls cause one lookup per back-off step', async () => {
  await using f = fixture();
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(vacancy(7));
  const calls = Array.from({ length: 1_000 }, () => f.client.getLeader());
  await f.clock.advance(3_000);
  const asked = lookups(f.network.questions);
  // The watch will deliver the successor. A few lookups go to other nodes, in case the watched node is partitioned.
  assert.ok(asked >= 2 && asked <= 3, `${String(asked)} lookups`);
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(claim(9));
  await f.clock.advance(501);
  const leaders = await Promise.all(calls);
  assert.ok(leaders.every(({ epoch, retries }) => epoch === 9n && retries <= 40));
});

test('if a non-Herald candidate has won the election, the NO_LEADER message mentions it', async () => {
  await using f = fixture();
  const withheld = { ...vacancy(7), unknownHolder: true } as const;
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(withheld);
  const failing = failureOf(f.client.getLeader({ timeoutMs: 1_000 }));
  await f.clock.advance(1_000);
  const error = await failing;
  assert.equal(error.code, 'NO_LEADER');
  assert.match(error.message, /not Herald's holds payments since epoch 7/);
  const { leader } = f.client;
  assert.ok(leader?.status === 'vacant' && leader.unknownHolder);
});

test('P6: calls that arrive during a back-off wait until it ends', async () => {
  await using f = fixture({ seeds: ['a:1'], backoffBaseMs: 400, backoffCapMs: 400 });
  f.network.at('a:1').hold(vacancy(7));
  const calls = [failureOf(f.client.getLeader({ timeoutMs: 1_000 }))];
  await f.clock.advance(1);
  const before = lookups(f.network.questions);
  for (let index = 0; index < 50; index++) {
    calls.push(failureOf(f.client.getLeader({ timeoutMs: 1 })));
    await f.clock.advance(1);
  }
  assert.ok(lookups(f.network.questions) - before <= 2);
  await f.clock.advance(1_000);
  for (const error of await Promise.all(calls)) {
    assert.equal(error.code, 'NO_LEADER');
    assert.equal(error.attempts[0]?.outcome, 'vacant', 'what it waits for is in its attempts');
  }
});

test('aborting or timing out one call does not cancel the lookup that other calls share', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7));
  f.network.at('a:1').latencyMs = 100;
  const controller = new AbortController();
  const reason = new Error('no longer needed');
  const aborted = failureOf(f.client.getLeader({ signal: controller.signal }));
  const hasty = failureOf(f.client.getLeader({ timeoutMs: 20 }));
  const patient = f.client.getLeader();
  await f.clock.advance(10);
  controller.abort(reason);
  assert.equal((await aborted).code, 'ABORTED');
  assert.equal((await aborted).cause, reason);
  await f.clock.advance(10);
  const late = await hasty;
  assert.equal(late.code, 'DEADLINE_EXCEEDED');
  assert.deepEqual(
    late.attempts.map(({ endpoint, outcome, durationMs }) => [endpoint, outcome, durationMs]),
    [['a:1', 'pending', 20]],
  );
  await f.clock.advance(100);
  assert.equal((await patient).epoch, 7n);
  assert.equal(lookups(f.network.questions), 1);
});

test('an aborted signal ends the call even if the answer is cached', async () => {
  await using f = fixture();
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(claim(7));
  await f.client.getLeader();
  const error = await failureOf(f.client.getLeader({ signal: AbortSignal.abort() }));
  assert.equal(error.code, 'ABORTED');
});

test('getLeader with minEpoch waits for a leader of that epoch', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7));
  await f.client.getLeader();
  const call = f.client.getLeader({ minEpoch: '9' });
  await f.clock.advance(200);
  assert.equal(f.network.questions.findLast(({ what }) => what === 'lookup')?.version?.epoch, 9n);
  f.network.at('a:1').hold(claim(9));
  await f.clock.advance(501);
  assert.equal((await call).epoch, 9n);

  const never = failureOf(f.client.getLeader({ minEpoch: 100n, timeoutMs: 300 }));
  await f.clock.advance(300);
  assert.equal((await never).code, 'NO_LEADER');
  assert.match((await never).message, /epoch 100 or newer.*the newest is epoch 9/);
});

test('P4: maxAgeMs excludes older records', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7), 800);
  assert.equal((await f.client.getLeader({ maxAgeMs: 900 })).ageMs, 800);
  const call = f.client.getLeader({ maxAgeMs: 500 });
  await f.clock.advance(100);
  f.network.at('a:1').hold(claim(7, { renewal: 1 }), 20);
  await f.clock.advance(501);
  assert.ok((await call).ageMs <= 521 + 20);
  assert.equal((await call).version.renewal, 1);

  f.network.at('a:1').hold(claim(7, { renewal: 2 }), 1_000);
  const never = failureOf(f.client.getLeader({ maxAgeMs: 0, timeoutMs: 200 }));
  await f.clock.advance(200);
  assert.equal((await never).code, 'EXPIRED');
  assert.match((await never).message, /the call allows 0 ms/);
});

test('P4: allowExpired returns the last leader, marked as expired', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7), 5_000);
  const stale = await f.client.getLeader({ allowExpired: true });
  assert.equal(stale.status, 'expired');
  assert.equal(stale.validForMs, 0);
  const strict = failureOf(f.client.getLeader({ timeoutMs: 100 }));
  await f.clock.advance(100);
  assert.equal((await strict).code, 'EXPIRED');
});

test('P5: without a leader, getLeader fails with NO_LEADER at its deadline and lists its attempts', async () => {
  await using f = fixture();
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(vacancy(7));
  let isSettled = false;
  const call = failureOf(f.client.getLeader({ timeoutMs: 4_000 }));
  void call.then(() => {
    isSettled = true;
  });
  await f.clock.advance(3_999);
  assert.equal(isSettled, false);
  await f.clock.advance(1);
  const error = await call;
  assert.equal(error.code, 'NO_LEADER');
  assert.ok(error.attempts.length > 2);
  assert.ok(error.attempts.every(({ outcome }) => outcome === 'vacant'));
  assert.ok(
    new Set(error.attempts.map(({ endpoint }) => endpoint)).size > 1,
    'another node each time',
  );
});

test('P5: if no node knows the election, the NO_LEADER message mentions that', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1');
  const error = failureOf(f.client.getLeader({ timeoutMs: 200 }));
  await f.clock.advance(200);
  assert.equal((await error).code, 'NO_LEADER');
  assert.match((await error).message, /has heard of election payments: check the name/);
});

test('P5: UNREACHABLE names the nodes that were asked', async () => {
  await using f = fixture();
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).behaviour = 'refuses';
  const error = failureOf(f.client.getLeader({ timeoutMs: 200 }));
  await f.clock.advance(200);
  assert.equal((await error).code, 'UNREACHABLE');
  assert.match((await error).message, /asked .*a:1.*connection to .* refused/);
});

test('P5: a call fails with REJECTED if the seeds are not Herald nodes', async () => {
  await using f = fixture();
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).behaviour = 'rejects';
  const error = failureOf(f.client.getLeader({ timeoutMs: 200 }));
  await f.clock.advance(200);
  assert.equal((await error).code, 'REJECTED');
});

test('P4: a valid record is served while no node answers', async () => {
  await using f = fixture({ cacheMs: 100 });
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(claim(7));
  await f.client.getLeader();
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).behaviour = 'refuses';
  await f.clock.advance(200);
  const leader = await f.client.getLeader();
  assert.equal(leader.epoch, 7n);
  assert.ok(leader.attempts.every(({ outcome }) => outcome === 'unreachable'));
  // During the back-off that follows, no request is sent and no call waits.
  const asked = lookups(f.network.questions);
  assert.equal((await f.client.getLeader()).epoch, 7n);
  assert.equal(lookups(f.network.questions), asked);
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).dropWatches();
  await f.clock.advance(3_000);
  const error = failureOf(f.client.getLeader({ timeoutMs: 100 }));
  await f.clock.advance(100);
  assert.equal((await error).code, 'UNREACHABLE');
});

test('a record of another election is ignored', async () => {
  await using f = fixture({ seeds: ['a:1', 'b:1'] });
  const other = { ...claim(50), election: 'billing' as typeof election };
  f.network.at('a:1').lie = (honest) => ({
    ...honest,
    status: 'current',
    carried: {
      sealed: { record: other, bytes: new Uint8Array(), keyId: '', signature: new Uint8Array() },
      ageMs: 0,
      hops: 0,
    },
  });
  f.network.at('b:1').hold(claim(7));
  for (let index = 0; index < 10; index++) {
    const leader = await f.client.getLeader({ maxAgeMs: 3_000 });
    assert.equal(leader.epoch, 7n);
    await f.clock.advance(100);
  }
});

test('bad options are refused with the name of the option', async () => {
  assert.throws(() => fixture({ seeds: [] }), { code: 'INVALID_ARGUMENT', message: /^seeds: / });
  assert.throws(() => fixture({ seeds: ['nonsense'] }), {
    code: 'INVALID_ARGUMENT',
    message: /^seeds\[0\]: must be host:port/,
  });
  assert.throws(() => fixture({ election: 'no spaces' }), {
    code: 'INVALID_ARGUMENT',
    message: /^election: must start with/,
  });
  assert.throws(() => fixture({ cacheMs: NaN }), {
    code: 'INVALID_ARGUMENT',
    message: /^cacheMs: /,
  });
  await using f = fixture();
  for (const options of [
    { timeoutMs: 0 },
    { maxAgeMs: NaN },
    { minEpoch: -1n },
    { minEpoch: 'x' },
  ]) {
    const error = await failureOf(f.client.getLeader(options));
    assert.equal(error.code, 'INVALID_ARGUMENT');
    assert.match(error.message, new RegExp(`^${String(Object.keys(options)[0])}: `));
  }
});

test('P5: close ends every call with CLOSED and leaves no timer', async () => {
  const f = fixture({ seeds: ['a:1', 'b:1'] });
  f.network.at('a:1').behaviour = 'hangs';
  f.network.at('b:1').behaviour = 'hangs';
  const calls = [failureOf(f.client.getLeader()), failureOf(f.client.getLeader({ verify: true }))];
  const watch = f.client.watchLeader();
  const next = watch.next();
  await f.clock.advance(20);
  await f.client.close();
  for (const error of await Promise.all(calls)) assert.equal(error.code, 'CLOSED');
  assert.equal((await next).done, true);
  assert.equal(f.clock.pendingTimers, 0);
  assert.equal((await failureOf(f.client.getLeader())).code, 'CLOSED');
  assert.equal((await f.client.watchLeader().next()).done, true);
  await f.client.close();
});

test('client.leader returns the newest record without a request', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  const statusNow = (): unknown => f.client.leader?.status;
  assert.equal(statusNow(), undefined);
  f.network.at('a:1').hold(claim(7));
  await f.client.getLeader();
  assert.equal(statusNow(), 'current');
  await f.clock.advance(3_000);
  assert.equal(statusNow(), 'expired');
  assert.equal(lookups(f.network.questions), 1);
});

test('a client fails over to discovered members when its seed goes down', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').members = ['x:1', 'y:1'].map((address) => f.network.at(address).address);
  for (const address of ['a:1', 'x:1', 'y:1']) f.network.at(address).hold(claim(7));
  await f.client.getLeader();
  await f.clock.advance(1);
  const { endpoints } = f.client.stats();
  assert.deepEqual(endpoints.map(({ address }) => address).sort(), ['a:1', 'x:1', 'y:1']);
  f.network.at('a:1').behaviour = 'refuses';
  f.network.at('a:1').dropWatches();
  for (const address of ['x:1', 'y:1']) f.network.at(address).hold(claim(9));
  await f.clock.advance(100);
  assert.equal((await f.client.getLeader()).epoch, 9n);
});

test('listMembers asks the next node when one does not answer', async () => {
  await using f = fixture({ seeds: ['a:1', 'b:1'] });
  f.network.at('a:1').behaviour = 'refuses';
  const list = await f.client.listMembers();
  assert.deepEqual(
    list.members.map(({ contact }) => contact.address),
    ['b:1'],
  );
  f.network.at('b:1').behaviour = 'refuses';
  const error = await failureOf(f.client.listMembers());
  assert.equal(error.code, 'UNREACHABLE');
});

test('listMembers waits for a slow node until its deadline if there is no other node', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').latencyMs = 3_000;
  const list = f.client.listMembers({ timeoutMs: 10_000 });
  await f.clock.advance(3_000);
  assert.equal((await list).members.length, 1);
  const error = failureOf(f.client.listMembers({ timeoutMs: 2_000 }));
  await f.clock.advance(2_000);
  assert.equal((await error).code, 'DEADLINE_EXCEEDED');
});

test('listMembers reaches the one seed that answers within a short limit, in any order', async () => {
  for (let seed = 1; seed <= 12; seed++) {
    await using f = fixture({ seed, seeds: ['a:1', 'b:1', 'c:1', 'd:1'] });
    for (const address of ['a:1', 'b:1', 'c:1']) f.network.at(address).behaviour = 'hangs';
    const list = f.client.listMembers({ timeoutMs: 2_000 });
    await f.clock.advance(2_000);
    assert.equal((await list).members[0]?.contact.address, 'd:1');
  }
});

test('listMembers takes the answer of a slow node that it has passed over, and asks no further', async () => {
  await using f = fixture({ seeds: ['a:1', 'b:1', 'c:1'] });
  for (const address of ['a:1', 'b:1', 'c:1']) f.network.at(address).latencyMs = 900;
  const list = f.client.listMembers({ timeoutMs: 2_000 });
  await f.clock.advance(900);
  assert.equal((await list).members[0]?.contact.address, f.network.questions[0]?.endpoint);
  assert.ok(f.client.stats().endpoints.every(({ ejected }) => !ejected));
  await f.clock.advance(10_000);
  assert.equal(f.network.questions.length, 2);
});

test('listMembers leaves a distant node the time to connect, however short its limit is', async () => {
  await using f = fixture({ seeds: ['a:1', 'b:1'] });
  for (const address of ['a:1', 'b:1']) f.network.at(address).latencyMs = 400;
  const list = f.client.listMembers({ timeoutMs: 600 });
  await f.clock.advance(400);
  await list;
  assert.equal(f.network.questions.length, 1);
});

test('a waiting call returns as soon as a successor is known', async () => {
  await using f = fixture({ backoffBaseMs: 400, backoffCapMs: 400 });
  const seeds = ['a:1', 'b:1', 'c:1'];
  for (const seed of seeds) f.network.at(seed).hold(vacancy(7));
  const call = f.client.getLeader({ timeoutMs: 10_000 });
  await f.clock.advance(2_150);
  for (const seed of seeds) f.network.at(seed).hold(claim(9));
  await f.clock.advance(0);
  assert.equal((await call).epoch, 9n);
});

test("a call's error reflects the nodes' current answers, not those from earlier calls", async () => {
  await using f = fixture({ seeds: ['a:1'] });
  for (let index = 0; index < 20; index++) {
    const error = failureOf(f.client.getLeader({ timeoutMs: 300 }));
    await f.clock.advance(300);
    assert.equal((await error).code, 'NO_LEADER');
  }
  f.network.at('a:1').hold(claim(7), 5_000);
  const expired = failureOf(f.client.getLeader({ timeoutMs: 1_600 }));
  await f.clock.advance(1_600);
  assert.equal((await expired).code, 'EXPIRED');
  assert.ok((await expired).attempts.some(({ outcome }) => outcome === 'expired'));
});

test('bad options are refused even if the answer is cached', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7));
  await f.client.getLeader();
  for (const options of [{ timeoutMs: 0 }, { maxAgeMs: -1 }, { minEpoch: -1n }]) {
    assert.equal((await failureOf(f.client.getLeader(options))).code, 'INVALID_ARGUMENT');
  }
});

test('one client follows several elections over the same nodes', async () => {
  await using f = fixture();
  const invoices = f.client.election('invoices');
  assert.equal(f.client.election('payments'), f.client);
  assert.equal(f.client.election('invoices'), invoices);
  const other = { ...claim(5), election: invoices.electionName };
  for (const seed of ['a:1', 'b:1', 'c:1']) {
    f.network.at(seed).hold(claim(7));
    f.network.at(seed).hold(other);
  }
  const watch = invoices.watchLeader();
  assert.equal((await watch.next()).value?.epoch, 5n);
  assert.equal((await f.client.getLeader()).epoch, 7n);
  assert.equal(await invoices.withLeader(({ epoch }) => epoch), 5n);
  assert.equal(f.client.stats().openWatches, 1);
  assert.throws(() => f.client.election('no spaces'), { code: 'INVALID_ARGUMENT' });
  await f.client.close();
  assert.equal((await watch.next()).done, true);
  assert.equal((await failureOf(invoices.getLeader())).code, 'CLOSED');
  assert.equal(f.clock.pendingTimers, 0);
});

test('P4: the client finds the next leader even if the watched node stops responding', async () => {
  await using f = fixture();
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(vacancy(7));
  const call = f.client.getLeader({ timeoutMs: 10_000 });
  await f.clock.advance(300);
  const watched = f.network.questions.find(({ what }) => what === 'watch')?.endpoint ?? '';
  f.network.at(watched).behaviour = 'hangs';
  for (const seed of ['a:1', 'b:1', 'c:1']) f.network.at(seed).hold(claim(9));
  await f.clock.advance(1_500);
  assert.equal((await call).epoch, 9n);
});

test('convergence waits 5 s for a slow node, and lists each member if details is set', async () => {
  await using f = fixture({ seeds: ['a:1', 'b:1'] });
  for (const seed of ['a:1', 'b:1']) {
    const node = f.network.at(seed);
    node.hold(claim(7));
    node.members = [parseAddress('c:1')];
    node.latencyMs = 5_000;
  }
  const short = f.client.convergence();
  const long = f.client.convergence({ details: true });
  await f.clock.advance(5_000);
  const { applied, counted, entries, live } = await short;
  assert.deepEqual([applied, counted, live, entries.length], [2, 2, 2, 0]);
  assert.deepEqual(
    (await long).entries.map(({ parent }) => parent !== undefined),
    [false, true],
  );
});
