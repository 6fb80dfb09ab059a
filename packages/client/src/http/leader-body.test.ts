/** Tests of `endWithLeader`. The sockets are real, and the client's time is virtual. */
import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { test, type TestContext } from 'node:test';
import { eventually } from '@herald/testbed';
import type { HeraldClientError } from '../errors.ts';
import { claim, fixture } from '../test-support/fixture.ts';
import { serve } from '../test-support/http-service.ts';
import type { LeaderRequestInit } from './request.ts';

async function subscribe(
  t: TestContext,
  init: LeaderRequestInit = {},
  validityMs = 600_000,
  type = 'Text/Event-Stream; charset=utf-8',
) {
  let sending: ServerResponse | undefined;
  const { address, kill } = await serve((request, each) => {
    if (request.url === '/') each.writeHead(307, { location: '/events' }).end();
    else
      (sending = each)
        .writeHead(202, 'Fine', { 'x-own': 'kept', 'content-type': type })
        .write('first');
  });
  const { client, clock, network } = fixture({ seeds: ['a:1'] });
  t.after(kill);
  t.after(() => client.close());
  const node = network.at('a:1');
  const record = claim(7, { validityMs });
  node.hold({ ...record, leader: { ...record.leader, address } });
  const response = await client.fetch('/', init);
  assert.ok(sending && response.body);
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  const read = (): Promise<string> =>
    reader.read().then(
      ({ value }) => (value ? Buffer.from(value).toString() : 'the end'),
      (error: unknown) => `${(error as HeraldClientError).code}: ${(error as Error).message}`,
    );
  assert.equal(await read(), 'first');
  return { address, client, clock, node, read, reader, response, sending };
}

test('P5.12: an idle response body fails and closes its connection after the leader is replaced', async (t) => {
  const { clock, node, read, sending } = await subscribe(t);
  const next = read();
  // A client that makes no call stops watching after a minute at most.
  await clock.advance(120_000);
  node.hold(claim(8));
  await clock.advance(600);
  assert.equal(
    await Promise.race([next, Promise.resolve('silent')]),
    'ABORTED: the leader of payments was overtaken by epoch 8',
  );
  await eventually('the connection closes', () => sending.destroyed);
});

test("P5.12: the old leader's last chunk is delivered if it arrives just after the leader change", async (t) => {
  const { clock, node, read, sending } = await subscribe(t);
  const next = read();
  node.hold(claim(8));
  await clock.advance(400);
  sending.end('goodbye');
  assert.deepEqual([await next, await read()], ['goodbye', 'the end']);
});

test('P5.12: an event stream can be read into a buffer of the caller, like any body', async (t) => {
  const { reader, response, sending } = await subscribe(t);
  reader.releaseLock();
  const own = response.body!.getReader({ mode: 'byob' });
  const next = own.read(new Uint8Array(64));
  sending.write('second');
  assert.equal(new TextDecoder().decode((await next).value), 'second');
  const last = own.read(new Uint8Array(64));
  sending.end();
  assert.equal((await last).done, true);
});

test('P5.12: a response body fails with EXPIRED if the leader freezes and has no successor', async (t) => {
  const { clock, read } = await subscribe(t, undefined, 3_000);
  const next = read();
  await clock.advance(7_900);
  assert.equal(await Promise.race([next, Promise.resolve('silent')]), 'silent');
  await clock.advance(4_000);
  assert.match(await Promise.race([next, Promise.resolve('silent')]), /^EXPIRED/);
});

test('P5.12: a response body stays readable while no member answers', async (t) => {
  const { clock, node, read, sending } = await subscribe(t, undefined, 3_000);
  const next = read();
  node.behaviour = 'hangs';
  await clock.advance(60_000);
  sending.write('second');
  assert.equal(await next, 'second');
});

for (const endWithLeader of [undefined, true]) {
  test(`P5.12: a slow reader gets the goodbye, ${endWithLeader ? 'within the time limit that it has asked for' : 'however late'}`, async (t) => {
    const { clock, node, read, sending } = await subscribe(t, { endWithLeader });
    node.hold(claim(8));
    for (const text of ['second', 'third', 'goodbye']) {
      sending.write(text);
      assert.equal(await read(), text);
      await clock.advance(2_000);
    }
    sending.write('more');
    assert.match(await read(), endWithLeader ? /^ABORTED/ : /^more/);
  });
}

test('P5.12: a stream ends although its former leader keeps sending', async (t) => {
  const { clock, node, read, sending } = await subscribe(
    t,
    { endWithLeader: true },
    undefined,
    'a/b',
  );
  node.hold(claim(8));
  const seen = [];
  while (seen.length < 3) {
    const next = read();
    await clock.advance(200);
    sending.write('tick');
    seen.push(await next);
  }
  assert.match(seen.join(), /^tick,tick,ABORTED/);
});

test('a download, or an event stream with endWithLeader: false, outlasts its leader', async (t) => {
  for (const { clock, node, read, sending } of [
    await subscribe(t, {}, undefined, 'text/plain'),
    await subscribe(t, { endWithLeader: false }),
  ]) {
    const next = read();
    node.hold(claim(8));
    await clock.advance(60_000);
    sending.write('second');
    assert.equal(await next, 'second');
  }
});

test('an event stream outlasts its client by default', async (t) => {
  const { client, clock, read, sending } = await subscribe(t, {}, 3_000);
  await client.close();
  const next = read();
  await clock.advance(60_000);
  sending.end('second');
  assert.deepEqual([await next, await read(), clock.pendingTimers], ['second', 'the end', 0]);
});

test('the response keeps its status, headers and URL', async (t) => {
  const { address, response } = await subscribe(t);
  const { headers, ok, redirected, status, statusText, url } = response;
  assert.deepEqual(
    [status, statusText, ok, redirected, headers.get('x-own'), url],
    [202, 'Fine', true, true, 'kept', `http://${address}/events`],
  );
});

test('a response body ends when the signal aborts, the reader cancels or the client closes', async (t) => {
  const stop = new AbortController();
  const aborted = await subscribe(t, { endWithLeader: true, signal: stop.signal });
  stop.abort(Object.assign(new Error('enough'), { code: 'OWN' }));
  assert.equal(await aborted.read(), 'OWN: enough');

  const cancelled = await subscribe(t);
  await cancelled.reader.cancel();
  await eventually('the connection closes', () => cancelled.sending.destroyed);

  const closed = await subscribe(t, { endWithLeader: true });
  await closed.client.close();
  assert.match(await closed.read(), /^CLOSED/);
});
