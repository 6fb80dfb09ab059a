/**
 * Work that the guard is given as a function. `integration-tests/src/hand-over/frameworks.test.ts` has Hono and
 * Fastify.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { describe, test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  status,
  type ServiceError,
  type UntypedHandleCall,
} from '@grpc/grpc-js';
import { eventually, listenOnLoopback, patienceMs, portOf } from '@herald/testbed';
import { notLeaderStatus, readCaller, readNotLeader } from '@herald/wire';
import { runtimeOf } from '../candidacy.ts';
import { FencedError } from '../errors.ts';
import { createTestElector } from '../memory/index.ts';
import { nextTurn } from '../memory/manual-clock.ts';
import { ordered } from '../term/hand-over-mode.ts';
import { leaderGuard } from './leader-guard.ts';

async function lead(t: TestContext) {
  const kit = createTestElector({ elections: ['payments'] });
  t.after(async () => {
    await kit.revoke();
    await kit[Symbol.asyncDispose]();
  });
  const { token } = await kit.grant();
  const candidacy = kit.elector.election('payments');
  const term = runtimeOf(candidacy).campaign.term!;
  const stepDown = (): void => void runtimeOf(candidacy).handOver('', ordered);
  const isEndless = (): boolean => term.progress?.leftMs === Infinity;
  return { guard: leaderGuard(kit.elector, 'payments'), isEndless, kit, stepDown, term, token };
}

const post = (init?: RequestInit) => new Request('http://a.test/', { method: 'POST', ...init });
const never = () => new Promise<never>(() => undefined);
const firstWrite = new FencedError('fenced', { wroteNothing: true });
const fenced = () => Promise.reject(firstWrite);
const fencedLater = () => Promise.reject(new FencedError());
const options = { timeout: patienceMs };

describe('P12.12: guard.run', options, () => {
  test('keeps its leadership through a hand-over, which waits for it without a limit', async (t) => {
    const { guard, isEndless, stepDown, term, token } = await lead(t);
    const gate = Promise.withResolvers<undefined>();
    const running = guard.run(async (leadership) => {
      await gate.promise;
      return [leadership.token, leadership.isLeader(), guard.leadership() === leadership];
    });
    stepDown();
    await nextTurn();
    assert.ok(isEndless());
    await assert.rejects(
      guard.run(() => assert.fail('it ran')),
      { code: 'NOT_LEADER' },
    );
    gate.resolve(undefined);
    assert.deepEqual(await running, [token, true, true]);
    assert.ok(!term.has());
  });

  test('rejects as a refusal only if nothing was written, and for a caller that is ahead', async (t) => {
    const { guard, term, token } = await lead(t);
    await assert.rejects(guard.run(fenced), { code: 'NOT_LEADER' });
    await assert.rejects(guard.run(fencedLater), FencedError);
    await assert.rejects(
      guard.run(() => assert.fail('lost')),
      { message: 'lost' },
    );
    await assert.rejects(guard.run(String, { ...token, epoch: token.epoch + 1n }), {
      code: 'NOT_LEADER',
    });
    assert.ok(!term.has());
  });
});

test('P8.1: a guard refuses until it has its elector', async (t) => {
  const { kit } = await lead(t);
  const guard = leaderGuard('payments');
  const answer = () => guard.respond(post(), () => new Response());
  assert.deepEqual([guard.check()?.election, guard.leadership()], ['payments', undefined]);
  assert.equal((await answer()).status, 421);
  assert.throws(() => leaderGuard('other').attach(kit.elector), { code: 'UNKNOWN_ELECTION' });
  guard.attach(kit.elector);
  assert.equal((await answer()).status, 200);
  assert.throws(() => guard.respond({ raw: post() } as never, never), { code: 'INVALID_ARGUMENT' });
});

describe('P12.12: guard.respond to a Request', options, () => {
  function source(headers: Record<string, string> = {}) {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    return { response: new Response(readable, { headers }), writer: writable.getWriter() };
  }

  test('P8.2: refuses after a fenced first write once the upload has arrived, and passes on other errors', async (t) => {
    const { guard, term } = await lead(t);
    const request = post({ body: 'order' });
    const { headers, status } = await guard.respond(request, fenced, { status: 425 });
    assert.deepEqual(
      [status, headers.get('herald-reason'), headers.get('connection'), request.bodyUsed],
      [425, 'NOT_LEADER', 'close', true],
    );
    // The outer work may have had an effect before the inner one was refused.
    await assert.rejects(
      guard.respond(post(), () => guard.run(fenced)),
      { code: 'NOT_LEADER' },
    );
    assert.ok(!term.has());
  });

  test('P8.2: reports an unknown outcome after any other FencedError', async (t) => {
    const { guard, term } = await lead(t);
    const { headers, status } = await guard.respond(post(), () => guard.run(fencedLater), {
      status: 425,
    });
    const own = [...headers].filter(([name]) => name.startsWith('herald-'));
    assert.deepEqual([status, own, term.has()], [500, [['herald-outcome', 'unknown']], false]);
  });

  test('sets no content-length, which a middleware would copy to a body of its own', async (t) => {
    const { guard } = await lead(t);
    for (const size of [1, 1e6, 2e6]) {
      const { headers } = await guard.respond(post(), () => new Response(new Uint8Array(size)));
      assert.equal(headers.get('content-length'), null);
    }
  });

  test('warns once that it cannot close a WebSocket, unless streams may stay', async (t) => {
    const { guard } = await lead(t);
    const { mock } = t.mock.method(process, 'emitWarning', () => undefined);
    const upgrade = () => post({ method: 'GET', headers: { upgrade: 'WebSocket' } });
    await guard.respond(upgrade(), () => new Response(), { endStreams: false });
    await guard.respond(upgrade(), () => new Response('no socket here'));
    await guard.respond(post(), () => new Response());
    assert.equal(mock.callCount(), 0);
    for (let i = 0; i < 2; i++) await guard.respond(upgrade(), () => new Response());
    assert.equal(mock.callCount(), 1);
    assert.match(String(mock.calls[0]?.arguments[0]), /cannot close a WebSocket/);
  });

  test('refuses a caller that knows a later leader', async (t) => {
    const { guard, token } = await lead(t);
    const headers = {
      'herald-election': 'payments',
      'herald-lineage': String(token.lineage + 1),
      'herald-epoch': '1',
    };
    assert.equal(readCaller(new Headers(headers))?.epoch, 1n);
    assert.equal((await guard.respond(post({ headers }), () => new Response())).status, 421);
  });

  test('counts until its body has ended, has failed or was cancelled', async (t) => {
    const { guard, term } = await lead(t);
    for (const end of ['close', 'abort', 'cancel'] as const) {
      const { response, writer } = source();
      const reader = (await guard.respond(post(), () => response)).body!.getReader();
      void writer.write(new Uint8Array(1));
      await reader.read();
      assert.ok(term.has());
      await (end === 'cancel' ? reader.cancel() : writer[end]());
      const outcome = await reader.read().then(
        ({ done }) => done,
        () => 'failed',
      );
      assert.deepEqual([outcome, term.has()], [end === 'abort' ? 'failed' : true, false]);
    }
  });

  test('passes a large body on in pieces, and counts until the server asks for more', async (t) => {
    const { guard, term } = await lead(t);
    const reader = (
      await guard.respond(post(), () => new Response(new Uint8Array(1e6)))
    ).body!.getReader();
    const pieces: number[] = [];
    for (let bytes = 0; bytes < 1e6; bytes += pieces.at(-1)!)
      pieces.push(((await reader.read()).value as Uint8Array).length);
    await nextTurn();
    assert.deepEqual([Math.max(...pieces), term.has()], [65_536, true]);
    await reader.read();
    assert.ok(!term.has());
  });

  test('stops counting if nobody reads its body, at once if that is small', async (t) => {
    const { guard, term } = await lead(t);
    await guard.respond(post(), () => new Response('small'));
    await nextTurn();
    assert.ok(!term.has());
    const large = await guard.respond(post(), () => new Response(new Uint8Array(1e6)));
    await eventually('it is forgotten', () => !term.has(), { timeoutMs: 10_000 });
    assert.equal((await large.arrayBuffer()).byteLength, 1e6);
  });

  test('P12.8: an event stream ends with the leadership, and looks complete only after a goodbye', async (t) => {
    for (const [last, expected] of [
      ['nothing', 'cut'],
      ['a bare end', 'cut'],
      ['a goodbye', 'bye'],
    ] as const) {
      const { guard, term } = await lead(t);
      const { response, writer } = source({ 'content-type': 'text/event-stream' });
      const text = (await guard.respond(post({ method: 'GET' }), () => response))
        .text()
        .catch(() => 'cut');
      assert.ok(!term.has());
      // A test elector's own hand-over leaves no time for a goodbye.
      term.streams.dismiss();
      if (last === 'a goodbye') void writer.write(Buffer.from('bye'));
      if (last !== 'nothing') await writer.close();
      await nextTurn();
      term.streams.cut();
      assert.equal(await text, expected, last);
    }
  });

  test("P12.3: a POST's event stream counts until its end, and is still cut at a bare end or a lost lease", async (t) => {
    for (const [last, expected] of [
      ['a result', 'paid'],
      ['a bare end', 'cut'],
      ['a lost lease', 'cut'],
    ] as const) {
      const { guard, kit, stepDown, term } = await lead(t);
      const { response, writer } = source({ 'content-type': 'text/event-stream' });
      const text = (await guard.respond(post(), () => response)).text().catch(() => 'cut');
      stepDown();
      await nextTurn();
      assert.ok(term.has() && term.held.isLeader());
      if (last === 'a result') void writer.write(Buffer.from('paid'));
      await (last === 'a lost lease' ? kit.revoke() : writer.close());
      assert.deepEqual([await text, term.has()], [expected, false], last);
    }
  });

  test("a POST's large result is complete if its stream had ended before the signal", async (t) => {
    const { guard, stepDown } = await lead(t);
    const headers = { 'content-type': 'text/event-stream' };
    const answer = await guard.respond(
      post(),
      () => new Response(new Uint8Array(1e6), { headers }),
    );
    await nextTurn();
    stepDown();
    assert.equal((await answer.arrayBuffer()).byteLength, 1e6);
  });

  test("a POST's event stream that nobody reads stops counting, but still ends with the leadership", async (t) => {
    const { guard, kit, term } = await lead(t);
    const { response, writer } = source({ 'content-type': 'text/event-stream' });
    void writer.write(Buffer.from('begun'));
    const unread = await guard.respond(post(), () => response);
    await eventually('it is forgotten', () => !term.has(), { timeoutMs: 10_000 });
    await kit.handOver();
    await assert.rejects(unread.text());
  });
});

describe("P12.4: an operator's wait has no limit", options, () => {
  test('for a Request that may change something, until its caller gives up', async (t) => {
    for (const method of ['POST', 'GET', 'HEAD']) {
      const { guard, isEndless, stepDown, term } = await lead(t);
      const caller = new AbortController();
      const request = post({ method, signal: caller.signal });
      void guard.respond(request, never);
      stepDown();
      assert.equal(isEndless(), method === 'POST');
      caller.abort();
      assert.deepEqual([request.signal.aborted, isEndless(), term.has()], [true, false, true]);
    }
  });

  test('and not for the body of its Response', async (t) => {
    const { guard, isEndless, stepDown, term } = await lead(t);
    await guard.respond(post(), () => new Response(new ReadableStream()));
    stepDown();
    assert.deepEqual([isEndless(), term.has()], [false, true]);
  });

  test('for the middleware, until the answer begins or the caller gives up', async (t) => {
    for (const [method, event] of [
      ['GET', 'answer'],
      ['POST', 'answer'],
      ['POST', 'abort'],
    ] as const) {
      const { guard, isEndless, stepDown } = await lead(t);
      const server = createServer((request, response) =>
        guard.middleware()(request, response, () => server.emit('begun', response)),
      );
      await listenOnLoopback(server);
      t.after(() => server.close().closeAllConnections());
      const caller = new AbortController();
      fetch(`http://127.0.0.1:${portOf(server)}`, { method, signal: caller.signal }).catch(String);
      const [response] = (await once(server, 'begun')) as [ServerResponse];
      stepDown();
      assert.equal(isEndless(), method === 'POST');
      if (event === 'answer') response.writeHead(200);
      else caller.abort();
      if (event === 'abort') await once(response, 'close');
      assert.ok(!isEndless());
    }
  });
});

describe('P12.12: guard.unary', options, () => {
  async function serve(t: TestContext, pay: UntypedHandleCall) {
    const server = new Server();
    const bytes = (text: string) => Buffer.from(text);
    server.register('/a.B/Pay', pay as never, bytes, String, 'unary');
    const port = await promisify(server.bindAsync.bind(server))(
      '127.0.0.1:0',
      ServerCredentials.createInsecure(),
    );
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
    t.after(() => {
      client.close();
      server.forceShutdown();
    });
    return (text: string) => {
      const { promise, resolve } = Promise.withResolvers<string | ServiceError>();
      const call = client.makeUnaryRequest('/a.B/Pay', bytes, String, text, (error, answer) =>
        resolve(error ?? answer!),
      );
      return Object.assign(promise, { call });
    };
  }

  test('P8.2: answers NOT_LEADER only if the work did not run, or wrote nothing', async (t) => {
    const { guard, kit, term, token } = await lead(t);
    const errors: Record<string, unknown> = {
      fenced: firstWrite,
      fencedLater: new FencedError(),
      forwarded: Object.assign(new Error('refused elsewhere'), notLeaderStatus(guard.refusal())),
      missing: { code: status.NOT_FOUND },
      nothing: undefined,
    };
    const pay = await serve(
      t,
      guard.unary<string, string>(({ request }, leadership) =>
        request in errors ? Promise.reject(errors[request] as Error) : String(leadership.epoch),
      ),
    );
    const outcome = async (text: string) => {
      const answer = await pay(text);
      return typeof answer === 'string' ? answer : readNotLeader(answer) ? 'refused' : answer.code;
    };
    assert.deepEqual(await Promise.all(['ok', ...Object.keys(errors)].map(outcome)), [
      String(token.epoch),
      'refused',
      status.UNAVAILABLE,
      status.UNKNOWN,
      status.NOT_FOUND,
      status.UNKNOWN,
    ]);
    await eventually('no work is left', () => !term.has(), { timeoutMs: 10_000 });
    await kit.revoke();
    assert.equal(await outcome('ok'), 'refused');
  });

  test('a cancelled call counts until its promise has settled', async (t) => {
    const { guard, isEndless, stepDown, term } = await lead(t);
    const gate = Promise.withResolvers<string>();
    const { call } = (
      await serve(
        t,
        guard.unary(() => gate.promise),
      )
    )('a');
    await eventually('it has begun', () => term.has());
    stepDown();
    assert.ok(isEndless());
    call.cancel();
    await eventually('the caller has gone', () => !isEndless(), { timeoutMs: 10_000 });
    assert.ok(term.has());
    gate.resolve('');
    await nextTurn();
    assert.ok(!term.has());
  });
});
