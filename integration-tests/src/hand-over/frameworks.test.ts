/** `guard.respond` on the real Hono and Fastify, each with compression. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import { Readable } from 'node:stream';
import { describe, test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import fastifyCompress from '@fastify/compress';
import { NotLeaderError } from '@herald/client';
import { createTestTier } from '@herald/client/testing';
import { FencedError, leaderGuard, type LeaderGuard } from '@herald/elector';
import { createTestElector } from '@herald/elector/memory';
import { runtimeOf } from '@herald/elector/test-support';
import { eventually, listenOnLoopback, patienceMs, portOf } from '@herald/testbed';
import { getRequestListener, serve } from '@hono/node-server';
import Fastify, { type FastifyReply } from 'fastify';
import { Hono, type Context } from 'hono';
import { compress } from 'hono/compress';
import { stream, streamSSE } from 'hono/streaming';

const large = { text: 'a'.repeat(200_000) };
const fenced = () => Promise.reject(new FencedError('fenced', { wroteNothing: true }));

type Start = (guard: LeaderGuard, before: () => Promise<void>) => Promise<Server>;

function hono(answer: (c: Context) => Response | Promise<Response>): Start {
  return async (guard, before) => {
    const app = new Hono().use(compress());
    app.post('/', (c) => guard.respond(c.req.raw, () => before().then(() => answer(c))));
    // Other tests share this process, and need Node's own `Response`.
    const server = serve({
      fetch: app.fetch,
      hostname: '127.0.0.1',
      port: 0,
      overrideGlobalObjects: false,
    });
    await once(server, 'listening');
    return server as Server;
  };
}

function fastify(answer: (reply: FastifyReply) => unknown): Start {
  return (guard, before) =>
    fastifyRoute((reply) => guard.respond(reply, () => before().then(() => answer(reply))));
}

async function fastifyRoute(handle: (reply: FastifyReply) => unknown): Promise<Server> {
  const app = Fastify();
  await app.register(fastifyCompress);
  app.post('/', (_, reply) => handle(reply));
  await app.listen({ host: '127.0.0.1', port: 0 });
  return app.server;
}

async function lead(t: TestContext, start: Start, before = () => Promise.resolve()) {
  // On a busy machine, a large answer needs more than the default stop timeout.
  const kit = createTestElector({ elections: ['orders'], stopTimeoutMs: patienceMs });
  await kit.grant();
  const server = await start(leaderGuard(kit.elector, 'orders'), before);
  t.after(() => server.close().closeAllConnections());
  const { term } = runtimeOf(kit.elector.election('orders')).campaign;
  const post = (signal: AbortSignal | null = null) =>
    fetch(`http://127.0.0.1:${portOf(server)}`, { method: 'POST', signal });
  const untilIdle = () => eventually('no work is left', () => !term!.has(), { timeoutMs: 10_000 });
  return { kit, post, server, term: term!, untilIdle };
}

const answers: Record<string, Start> = {
  'Hono, a status': hono((c) => c.body(null, 204)),
  'Hono, compressed JSON': hono((c) => c.json(large)),
  'Hono, a stream': hono((c) => stream(c, (out) => out.write(large.text).then(() => undefined))),
  'Hono, a fetch': hono(() => fetch('data:,a')),
  'Fastify, a status': fastify((reply) => void reply.code(204)),
  'Fastify, compressed JSON': fastify(() => large),
  'Fastify, compressed JSON that is sent': fastify((reply) => reply.send(large)),
  'Fastify, a stream': fastify((reply) => reply.send(Readable.from(['a', 'b']))),
  'Fastify, a Response': fastify(() => new Response('a')),
};

describe('P12.12: guard.respond', () => {
  for (const [name, start] of Object.entries(answers)) {
    test(`${name}: a call whose caller has gone counts until its promise has settled`, async (t) => {
      let gate = Promise.resolve();
      const { post, server, term, untilIdle } = await lead(t, start, () => gate);
      const patient = await post();
      await patient.text();
      assert.ok(patient.ok);
      await untilIdle();

      const [caller, held] = [new AbortController(), Promise.withResolvers<undefined>()];
      gate = held.promise;
      post(caller.signal).catch(String);
      const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
      await eventually('it has begun', () => term.has());
      caller.abort();
      await once(response, 'close');
      await nextTurn();
      assert.ok(term.has());
      held.resolve(undefined);
      await untilIdle();
    });
  }

  test('Fastify: work after the answer counts, and so does a handler that answers later', async (t) => {
    const gate = Promise.withResolvers<undefined>();
    const early = await lead(
      t,
      fastify((reply) => (void reply.send('a'), gate.promise)),
    );
    await (await early.post()).text();
    const late = await lead(
      t,
      fastify((reply) => (void gate.promise.then(() => void reply.send(large)), reply)),
    );
    const caller = new AbortController();
    late.post(caller.signal).catch(String);
    const [, response] = (await once(late.server, 'request')) as [unknown, ServerResponse];
    await eventually('it has begun', () => late.term.has());
    caller.abort();
    await once(response, 'close');
    await nextTurn();
    assert.deepEqual([early.term.has(), late.term.has()], [true, true]);
    gate.resolve(undefined);
    await Promise.all([early.untilIdle(), late.untilIdle()]);
  });

  test('Fastify: a function that returns nothing answers through its reply, as a handler does', async (t) => {
    const { post, untilIdle } = await lead(t, (guard) =>
      fastifyRoute((reply) =>
        guard.respond(reply, () => void setImmediate(() => void reply.send('later'))),
      ),
    );
    assert.equal(await (await post()).text(), 'later');
    await untilIdle();
  });

  test('Fastify: a returned reply whose caller has gone counts until its raw end, or until it is given up', async (t) => {
    const { post, server, term } = await lead(
      t,
      fastify((reply) => reply),
    );
    const abandon = t.mock.method(term, 'abandon');
    const caller = new AbortController();
    post(caller.signal).catch(String);
    const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
    await eventually('it has begun', () => term.has());
    caller.abort();
    await once(response, 'close');
    await nextTurn();
    assert.deepEqual([term.has(), abandon.mock.callCount() > 0], [true, true]);
    response.end();
    assert.ok(!term.has());
  });

  test('P8.2: a call whose second write was fenced fails with mayHaveRun, and runs once', async (t) => {
    for (const framework of [hono, fastify]) {
      const work = t.mock.fn(() => Promise.reject(new FencedError()));
      const { server, untilIdle } = await lead(t, framework(work));
      const tier = createTestTier({ election: 'orders' });
      tier.elect({ address: `127.0.0.1:${portOf(server)}` });
      await using client = tier.createClient({ timeoutMs: 60_000 });
      // Without the caller's token, because the test tier and the test elector count their epochs separately.
      const posting = client.withLeader(async ({ address }) =>
        NotLeaderError.throwIfRefused(await fetch(`http://${address}`, { method: 'POST' })),
      );
      await assert.rejects(posting, { code: 'UNREACHABLE', mayHaveRun: true });
      assert.equal(work.mock.callCount(), 1);
      await untilIdle();
    }
  });

  test('P8.2: FencedError with wroteNothing is a refusal, unless an answer was sent', async (t) => {
    for (const start of [hono(fenced), fastify(fenced)]) {
      const { post, untilIdle } = await lead(t, start);
      const { headers, status } = await post();
      assert.deepEqual([status, headers.get('herald-reason')], [421, 'NOT_LEADER']);
      await untilIdle();
    }
    const { post } = await lead(
      t,
      fastify((reply) => (void reply.send(large), fenced())),
    );
    assert.notEqual(await post().then(({ status }) => status, String), 421);
  });

  test("a POST's event stream counts as work, and is cut when the lease is lost", async (t) => {
    t.mock.method(console, 'error', () => undefined); // Hono logs the cut
    const events = new Readable({ read: () => undefined });
    events.push('data: a\n\n');
    for (const start of [
      hono((c) =>
        streamSSE(c, (out) =>
          out.writeSSE({ data: 'a' }).then(() => new Promise((end) => out.onAbort(end))),
        ),
      ),
      fastify((reply) => reply.type('text/event-stream').send(events)),
    ]) {
      const { kit, post, term } = await lead(t, start);
      const reader = (await post()).body!.getReader();
      await reader.read();
      assert.ok(term.has());
      await Promise.all([assert.rejects(reader.read()), kit.revoke()]);
    }
  });

  test('Fastify: a refusal has the headers of earlier hooks, runs no onSend hook, and is sent once even if the reply was hijacked', async (t) => {
    const guard = leaderGuard('orders');
    const logged: string[] = [];
    const app = Fastify({
      logger: { level: 'warn', stream: { write: (line) => logged.push(line) } },
    })
      .addHook(
        'onRequest',
        async (_, reply) =>
          void reply.headers({
            early: 'a',
            'cache-control': 'public',
            'content-encoding': 'gzip',
            'transfer-encoding': 'chunked',
          }),
      )
      .addHook('onSend', async (_, reply) => void (await nextTurn(), reply.header('late', 'b')))
      .all('/', (_, reply) => guard.respond(reply, () => 'ran'))
      .all('/hijacked', (_, reply) => guard.respond(reply.hijack(), () => 'ran'));
    const url = await app.listen({ host: '127.0.0.1', port: 0 });
    t.after(() => app.close());
    for (const method of ['GET', 'HEAD', 'POST']) {
      const answer = await fetch(url, { method });
      const names = ['early', 'late', 'cache-control', 'herald-reason'];
      assert.deepEqual(
        [answer.status, ...names.map((name) => answer.headers.get(name)), await answer.text()],
        [
          421,
          'a',
          null,
          'no-store',
          'NOT_LEADER',
          method === 'HEAD' ? '' : 'this server does not lead orders\n',
        ],
      );
      assert.equal((await fetch(`${url}/hijacked`, { method })).status, 421);
    }
    assert.deepEqual(logged, []);
  });

  test('Fastify: a refusal leaves at once, and its connection stays until the upload has arrived', async (t) => {
    const app = Fastify().post('/', (_, reply) =>
      leaderGuard('orders').respond(reply, () => 'ran'),
    );
    app.addContentTypeParser('*', (_request, _body, done) => done(null));
    const url = await app.listen({ host: '127.0.0.1', port: 0 });
    t.after(() => app.close());
    const upload = httpRequest(url, { method: 'POST', headers: { 'content-type': 'a/b' } });
    upload.write('first');
    const [, response] = (await once(app.server, 'request')) as [unknown, ServerResponse];
    const [answer] = (await once(upload, 'response')) as [IncomingMessage];
    assert.deepEqual([answer.statusCode, response.writableEnded], [421, false]);
    upload.end('second');
    await once(response, 'finish');
    answer.resume();
  });

  test("Hono's app.request() and Fastify's inject() need no server", async () => {
    await using kit = createTestElector({ elections: ['orders'] });
    const guard = leaderGuard(kit.elector, 'orders');
    const first = new Hono().post('/', (c) => guard.respond(c.req.raw, () => c.text('a')));
    const second = Fastify().post('/', (_, reply) => guard.respond(reply, () => 'a'));
    const statuses = async () => [
      (await first.request('/', { method: 'POST' })).status,
      (await second.inject({ method: 'POST', url: '/' })).statusCode,
    ];
    assert.deepEqual(await statuses(), [421, 421]);
    await kit.grant();
    assert.deepEqual(await statuses(), [200, 200]);
    await eventually(
      'no work is left',
      () => runtimeOf(kit.elector.election('orders')).campaign.term?.has() === false,
    );
  });
});

describe("P12.12: guard.respond with the Response of Hono's Node server", () => {
  function replaceGlobals(t: TestContext): void {
    const globals = Object.getOwnPropertyDescriptors(globalThis);
    t.after(() =>
      Object.defineProperties(globalThis, { Request: globals.Request, Response: globals.Response }),
    );
    getRequestListener(() => new Response());
  }

  test('a small text or a few bytes are not turned into a stream', async (t) => {
    replaceGlobals(t);
    await using kit = createTestElector({ elections: ['orders'] });
    await kit.grant();
    const guard = leaderGuard(kit.elector, 'orders');
    for (const text of ['a', large.text]) {
      for (const response of [new Response(text), new Response(Buffer.from(text))]) {
        const guarded = await guard.respond(new Request('http://a.test'), () => response);
        assert.equal(guarded === response, text !== large.text);
        assert.equal(await guarded.text(), text);
      }
    }
  });

  for (const size of [2e5, 2e6]) {
    test(`a middleware can make a body of ${size} bytes longer`, async (t) => {
      replaceGlobals(t);
      const text = 'a'.repeat(size);
      const { post, untilIdle } = await lead(t, async (guard) => {
        const app = new Hono().use(async (c, next) => {
          await next();
          c.res = new Response(`${await c.res.text()}, and more`, c.res);
        });
        app.post('/', (c) => guard.respond(c.req.raw, () => c.text(text)));
        const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: 0 });
        await once(server, 'listening');
        return server as Server;
      });
      assert.equal((await (await post()).text()).slice(size), ', and more');
      await untilIdle();
    });
  }

  test('the connection of a large answer stays open for an upload that the handler has not read', async (t) => {
    replaceGlobals(t);
    const { server } = await lead(
      t,
      hono((c) => c.body(Buffer.alloc(8e6), 200, { 'content-type': 'application/zip' })),
    );
    const upload = { method: 'POST', body: Buffer.alloc(2e6) };
    const answer = await fetch(`http://127.0.0.1:${portOf(server)}`, upload);
    assert.equal(answer.headers.get('connection'), 'keep-alive');
    assert.equal((await answer.arrayBuffer()).byteLength, 8e6);
  });

  test('a hand-over waits until a large Buffer has left, and it keeps its length', async (t) => {
    replaceGlobals(t);
    const size = 64e6;
    const { kit, post, server } = await lead(
      t,
      hono((c) => c.body(Buffer.alloc(size), 200, { 'content-type': 'application/zip' })),
    );
    const [answer, [{ socket }]] = await Promise.all([
      post(),
      once(server, 'request') as Promise<[IncomingMessage]>,
    ]);
    // The process would exit here.
    const handingOver = kit.handOver().then(() => socket.destroy());
    assert.deepEqual(
      ['content-length', 'connection'].map((name) => answer.headers.get(name)),
      [String(size), 'close'],
    );
    assert.equal((await answer.arrayBuffer()).byteLength, size);
    await handingOver;
  });

  test('a page arrives whole after a later middleware has made it longer', async (t) => {
    replaceGlobals(t);
    await using kit = createTestElector({ elections: ['orders'] });
    await kit.grant();
    const guard = leaderGuard(kit.elector, 'orders');
    const page = 'x'.repeat(100_000);
    const app = new Hono()
      .use(async (c, next) => {
        await next();
        c.res = new Response(`${await c.res.text()}<script>`, c.res);
      })
      .get('/', (c) => guard.respond(c.req.raw, () => c.html(page)));
    const server = createServer((...both) => void getRequestListener(app.fetch)(...both));
    t.after(() => server.close());
    const answer = await fetch(`http://127.0.0.1:${await listenOnLoopback(server)}`);
    assert.equal((await answer.text()).length, `${page}<script>`.length);
  });

  test('an event stream is aborted without a line on the console', async (t) => {
    replaceGlobals(t);
    const lines = (['error', 'info'] as const).map((name) => t.mock.method(console, name).mock);
    const aborted = Promise.withResolvers<undefined>();
    const { kit, post } = await lead(
      t,
      hono((c) =>
        streamSSE(c, async (out) => {
          out.onAbort(() => aborted.resolve(undefined));
          await out.writeSSE({ data: 'a' });
          await aborted.promise;
        }),
      ),
    );
    const reader = (await post()).body!.getReader();
    await reader.read();
    await Promise.all([assert.rejects(reader.read()), kit.revoke(), aborted.promise]);
    assert.deepEqual(
      lines.map((each) => each.callCount()),
      [0, 0],
    );
  });

  test('an event stream still fails for a reader that accepts any chunk, and for one that has stalled', async (t) => {
    replaceGlobals(t);
    for (const isReading of [true, false]) {
      await using kit = createTestElector({ elections: ['orders'] });
      await kit.grant();
      const headers = { 'content-type': 'text/event-stream' };
      const answer = await leaderGuard(kit.elector, 'orders').respond(
        new Request('http://a.test'),
        () => new Response(new ReadableStream(), { headers }),
      );
      const reader = answer.body!.getReader();
      const readAll = async (): Promise<void> => {
        while (!(await reader.read()).done);
      };
      await Promise.all([assert.rejects(isReading ? readAll() : reader.closed), kit.handOver()]);
    }
  });
});
