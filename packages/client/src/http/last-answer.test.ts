/** How long a POST waits for a leader that was replaced. The sockets are real, and the client's time is virtual. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { test, type TestContext } from 'node:test';
import { parseNodeId, type LeaderClaim } from '@herald/core';
import { eventually } from '@herald/testbed';
import type { Client } from '../client.ts';
import type { HeraldClientError } from '../errors.ts';
import { claim, fixture } from '../test-support/fixture.ts';
import { serve } from '../test-support/http-service.ts';

type Post = (client: Client) => Promise<Response>;

const post = { method: 'POST', body: 'order' };

async function postThatWaits(t: TestContext, send: Post = (client) => client.fetch('/', post)) {
  let response: ServerResponse | undefined;
  const { address, kill } = await serve((_request, each) => (response = each));
  const { client, clock, network } = fixture({ seeds: ['a:1'], timeoutMs: 10_000 });
  t.after(kill);
  t.after(() => client.close());
  const node = network.at('a:1');
  let renewal = 0;
  const renew = (validityMs = 3_000, more: Partial<LeaderClaim> = {}): void => {
    const record = claim(7, { renewal: renewal++, validityMs });
    node.hold({
      ...record,
      issuer: record.leader.id,
      leader: { ...record.leader, address },
      ...more,
    });
  };
  renew();
  const outcome = send(client).then(
    (answer) => answer.text(),
    (error: unknown) => (error as HeraldClientError).code,
  );
  await eventually('the request arrives', () => response !== undefined);
  const answerAfterChange = async (delayMs: number): Promise<string> => {
    node.hold(claim(8));
    await clock.advance(delayMs);
    response?.end('booked');
    return outcome;
  };
  return { clock, node, renew, answerAfterChange };
}

test("P5.8: a POST waits for the old leader's response after a hand-over", async (t) => {
  const { clock, renew, answerAfterChange } = await postThatWaits(t);
  await clock.advance(2_000);
  renew();
  await clock.advance(2_000);
  renew(0);
  await clock.advance(10);
  assert.equal(await answerAfterChange(5_000), 'booked');
});

test("P5.8: a POST stops waiting for the old leader's response at the call's deadline", async (t) => {
  const { answerAfterChange } = await postThatWaits(t);
  assert.equal(await answerAfterChange(10_000), 'DEADLINE_EXCEEDED');
});

test('P5.8: a POST waits only 500 ms for a leader whose record had expired', async (t) => {
  const { clock, answerAfterChange } = await postThatWaits(t);
  await clock.advance(3_100);
  assert.equal(await answerAfterChange(510), 'ABORTED');
});

test('P5.8: a POST keeps waiting for the old leader if the client missed renewals because its node was down', async (t) => {
  const { clock, node, renew, answerAfterChange } = await postThatWaits(t);
  const { behaviour } = node;
  node.behaviour = 'refuses';
  node.dropWatches();
  await clock.advance(3_100);
  renew();
  node.behaviour = behaviour;
  assert.equal(await answerAfterChange(5_000), 'booked');
});

test('P5.8: a POST keeps waiting for an old leader that withdrew its record in time, even if the successor is late', async (t) => {
  const { clock, renew, answerAfterChange } = await postThatWaits(t);
  await clock.advance(1_000);
  renew(0);
  await clock.advance(4_000);
  assert.equal(await answerAfterChange(3_000), 'booked');
});

test('P5.8: a POST waits only 500 ms for an old leader that had stopped renewing its record before withdrawing it', async (t) => {
  for (const isVouchedFor of [false, true]) {
    const { clock, renew, answerAfterChange } = await postThatWaits(t);
    if (isVouchedFor) renew(3_000, { issuer: parseNodeId('standby') });
    await clock.advance(isVouchedFor ? 2_000 : 3_100);
    renew(0);
    await clock.advance(2_000);
    assert.equal(await answerAfterChange(510), 'ABORTED');
  }
});

const withLeader =
  (options: { lastAnswerMs?: number; timeoutMs?: number }): Post =>
  (client) =>
    client.withLeader(
      ({ address }, { signal }) => fetch(`http://${address}/`, { ...post, signal }),
      options,
    );

test('P5.8: fetch and withLeader wait at most 500 ms for a leader that failed its health check', async (t) => {
  for (const send of [undefined, withLeader({ lastAnswerMs: 8_000 })]) {
    const { clock, renew, answerAfterChange } = await postThatWaits(t, send);
    renew(0, { hasFailedCheck: true });
    await clock.advance(400);
    assert.equal(await answerAfterChange(110), 'ABORTED');
  }
});

test('P5.8: withLeader waits only 500 ms for a leader whose record had expired', async (t) => {
  const { clock, answerAfterChange } = await postThatWaits(t, withLeader({}));
  await clock.advance(3_100);
  assert.equal(await answerAfterChange(510), 'ABORTED');
});

test('P5.8: withLeader waits for a replaced leader that is alive, until its deadline or lastAnswerMs', async (t) => {
  for (const [options, delayMs, expected] of [
    [{}, 9_000, 'booked'],
    [{}, 10_000, 'DEADLINE_EXCEEDED'],
    [{ timeoutMs: Infinity }, 9_000, 'booked'],
    [{ timeoutMs: Infinity }, 10_100, 'ABORTED'],
    [{ lastAnswerMs: 1_700 }, 1_690, 'booked'],
    [{ lastAnswerMs: 1_700 }, 1_710, 'ABORTED'],
  ] as const) {
    const { answerAfterChange } = await postThatWaits(t, withLeader(options));
    assert.equal(await answerAfterChange(delayMs), expected, `${delayMs} ms`);
  }
});

test('the watch stays open while work runs, and closes soon afterwards', async (t) => {
  const { client, clock, network } = fixture({ seeds: ['a:1'], timeoutMs: 600_000 });
  t.after(() => client.close());
  const node = network.at('a:1');
  node.hold(claim(7));
  const streaming = client.withLeader(
    async ({ epoch }, { signal }) => {
      if (epoch === 7n) await once(signal, 'abort');
      signal.throwIfAborted();
      return epoch;
    },
    { idempotent: true },
  );
  let epoch: bigint | undefined;
  void streaming.then((each) => (epoch = each));
  await clock.advance(100_000);
  node.hold(claim(8));
  await clock.advance(100);
  assert.equal(epoch, 8n);
  await clock.advance(5_000);
  assert.equal(clock.pendingTimers, 0);
});

test('an unclosed client leaves no timers after long-running work has ended', async (t) => {
  for (const workMs of [2_100, 4_300, 100_000]) {
    const { client, clock, network } = fixture({ seeds: ['a:1'], timeoutMs: 600_000 });
    t.after(() => client.close());
    network.at('a:1').hold(claim(7));
    const call = client.withLeader(() => new Promise<void>((end) => clock.startTimer(workMs, end)));
    await clock.advance(workMs + 50);
    await call;
    assert.equal(clock.pendingTimers, 0, `after ${workMs} ms of work`);
  }
});

test('a getLeader call during long-running work delays closing the watch by only the usual idle period', async (t) => {
  const { client, clock, network } = fixture({ seeds: ['a:1'], timeoutMs: 600_000 });
  t.after(() => client.close());
  network.at('a:1').hold(claim(7, { validityMs: 60_000 }));
  const call = client.withLeader(() => new Promise<void>((end) => clock.startTimer(4_000, end)));
  await clock.advance(3_000);
  await client.getLeader();
  await clock.advance(2_900);
  await call;
  assert.notEqual(clock.pendingTimers, 0);
  await clock.advance(200);
  assert.equal(clock.pendingTimers, 0);
});
