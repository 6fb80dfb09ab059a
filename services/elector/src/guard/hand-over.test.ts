/** Guarded calls of HTTP and gRPC during a planned change, with a real elector and real sockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  createServer,
  ServerResponse,
  type IncomingMessage,
  type Server as HttpServer,
} from 'node:http';
import {
  createServer as createHttp2Server,
  connect as connectHttp2,
  constants,
  type IncomingHttpHeaders,
} from 'node:http2';
import { connect, type Socket } from 'node:net';
import { after, afterEach, before, describe, mock, it as test } from 'node:test';
import websocket from '@fastify/websocket';
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  status,
  type sendUnaryData,
  type ServerWritableStream,
  type ServiceError,
} from '@grpc/grpc-js';
import { parseNodeId } from '@herald/core';
import {
  eventually,
  listenOnLoopback,
  patienceMs,
  portOf,
  startEtcd,
  type EtcdServer,
} from '@herald/testbed';
import { dialledHeader, readNotLeader } from '@herald/wire';
import Fastify from 'fastify';
import { runtimeOf } from '../candidacy.ts';
import { ElectorClock, processClock } from '../time/clock.ts';
import { abandonedMs } from '../term/term.ts';
import { election, newContestant, type ContestantOptions } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import type { GuardInterceptorOptions } from './interceptor.ts';
import { leaderGuard } from './leader-guard.ts';
import type { GuardMiddlewareOptions } from './http-refusal.ts';

let etcd: EtcdServer;
let prefixCount = 0;
const disposals: (() => unknown)[] = [];

before(async () => {
  etcd = await startEtcd();
});
afterEach(async () => {
  for (const dispose of disposals.splice(0).reverse()) await dispose();
});
after(() => etcd[Symbol.asyncDispose]());

/** If a rule is broken, an event that a test awaits never comes. Then the test fails, and its servers are closed. */
function it(title: string, body: () => Promise<void>): void {
  void test(title, { timeout: patienceMs }, body);
}

/** The process's clock, on which the time of abandoned work passes at once. */
class ForgetfulClock extends ElectorClock {
  nowMs = () => processClock.nowMs();
  dayMs = () => processClock.dayMs();
  startTimer = (delayMs: number, then: () => void) =>
    processClock.startTimer(delayMs === abandonedMs ? 0 : delayMs, then);
}

/** A leader with its guard. By default no limit ends a wait before the test has failed. */
async function newLeader(limits: Partial<ContestantOptions> = {}) {
  const id = parseNodeId('a');
  const member = new MemoryGossip(id);
  const prefix = `guard-${++prefixCount}`;
  const given = { name: id, gossip: member, prefix, endpoint: etcd.endpoint, waitMs: 600_000 };
  const { candidacy, runtime } = await newContestant({
    ...given,
    stopTimeoutMs: 600_000,
    ...limits,
  });
  const term = await eventually('it leads', () => runtimeOf(candidacy).campaign.term);
  disposals.push(() => {
    runtime.hurry();
    return runtime.close();
  });
  const guard = leaderGuard({ id, member, election: () => candidacy }, election);
  const handOver = () => candidacy.stepDown('test', { graceful: true });
  const untilHandedOver = () => eventually('it has handed over', () => term.held.signal.aborted);
  return { address: candidacy.profile.address, candidacy, guard, term, handOver, untilHandedOver };
}

async function listen(server: HttpServer): Promise<number> {
  await listenOnLoopback(server);
  disposals.push(() => {
    server.close().closeAllConnections();
  });
  return portOf(server);
}

/** A server whose handlers leave the answer to the test. */
async function newHttpLeader(
  options?: GuardMiddlewareOptions,
  limits?: Partial<ContestantOptions>,
) {
  const leader = await newLeader(limits);
  const guarded = leader.guard.middleware(options);
  const begun: ServerResponse[] = [];
  const server = createServer((request, response) => {
    guarded(request, response, () => begun.push(response));
  });
  const port = await listen(server);
  const next = () => eventually('a handler runs', () => begun.shift());
  return { ...leader, server, begun, next, port, url: `http://127.0.0.1:${port}` };
}

function send(port: number, text: string): Socket {
  const socket = connect(port, '127.0.0.1');
  disposals.push(() => socket.destroy());
  socket.write(text);
  return socket;
}

const get = 'GET / HTTP/1.1\r\nhost: a\r\n\r\n';

describe('a guard reads the public part of a real candidacy', () => {
  it("so a program's test can make a leader refuse, by replacing `version`", async () => {
    const { candidacy, guard } = await newLeader();
    assert.equal(guard.check(), undefined);
    const version = mock.getter(candidacy, 'version', () => undefined);
    disposals.push(() => {
      version.mock.restore();
    });
    assert.equal(guard.check()?.election, election);
  });
});

describe('P12: behind the middleware', () => {
  it('a call in progress keeps the leadership until it is answered, and new calls are refused', async () => {
    const { guard, handOver, next, term, untilHandedOver, url } = await newHttpLeader();
    const answer = fetch(url);
    const response = await next();
    const before = guard.leadership();
    void handOver();
    const refused = await fetch(url);
    assert.equal(refused.status, 421);
    assert.equal(refused.headers.get('herald-reason'), 'NOT_LEADER');
    assert.equal(refused.headers.get('herald-epoch'), String(term.held.epoch));
    assert.equal(refused.headers.get('connection'), 'close');
    assert.equal(guard.leadership(), before);
    assert.deepEqual([before?.isLeader(), before?.signal.aborted], [true, false]);
    response.end('paid');
    assert.equal(await (await answer).text(), 'paid');
    await untilHandedOver();
  });

  it('the guard returns no leadership after a loss, although a call is still in progress', async () => {
    const { guard, term } = await newLeader();
    term.begin('call');
    term.ticket.end('key-lost');
    assert.equal(guard.leadership(), undefined);
  });

  it('the guard returns no leadership while the hand-over waits only for other work', async () => {
    const { guard, handOver, term } = await newLeader();
    term.begin('loop');
    void handOver();
    assert.ok(term.held.isLeader());
    assert.equal(guard.leadership(), undefined);
  });

  it('a response counts as work until a slow reader has received it', async () => {
    const { handOver, next, port, term, untilHandedOver, url } = await newHttpLeader();
    const socket = send(port, get);
    (await next()).end(Buffer.alloc(32 << 20));
    void handOver();
    assert.equal((await fetch(url)).status, 421);
    assert.ok(term.held.isLeader());
    socket.resume();
    await untilHandedOver();
  });

  it('calls whose caller is gone count until their handlers answer, also pipelined ones', async () => {
    const { handOver, next, port, term, untilHandedOver } = await newHttpLeader();
    const socket = send(port, get + get);
    const [first, second] = [await next(), await next()];
    socket.destroy();
    await once(first, 'close');
    void handOver();
    first.end();
    assert.equal(term.progress?.waitingFor, 'a guarded call');
    second.end();
    await untilHandedOver();
  });

  it('also if the handler has looked up `end` before its caller left, as `end(await work())` does', async () => {
    const { next, port, term } = await newHttpLeader();
    const socket = send(port, get);
    const response = await next();
    const end = response.end.bind(response);
    socket.destroy();
    await once(response, 'close');
    assert.ok(term.has());
    end();
    assert.ok(!term.has());
  });

  it('a call whose caller is gone eventually stops counting', async () => {
    const { next, port, term } = await newHttpLeader(
      {},
      { clock: new ForgetfulClock(), stopTimeoutMs: 8_000 },
    );
    const socket = send(port, get);
    await next();
    socket.destroy();
    await eventually('it is forgotten', () => !term.has('call'));
  });

  it('a call whose caller left before the guard is not counted for ever', async () => {
    const { guard, term } = await newLeader();
    const server = createServer();
    const socket = send(await listen(server), get);
    const [request, response] = (await once(server, 'request')) as [
      IncomingMessage,
      ServerResponse,
    ];
    socket.destroy();
    await once(response, 'close');
    guard.middleware()(request, response, () => response.end());
    assert.equal(term.has('call'), false);
  });

  it('server-sent events end when no new work may begin, however their headers were written', async () => {
    const { handOver, next, term, url } = await newHttpLeader();
    const type = 'text/event-stream; charset=utf-8';
    const heads: ((response: ServerResponse) => unknown)[] = [
      (response) => response.setHeader('Content-Type', type),
      (response) => response.writeHead(200, { 'Content-Type': type }),
      (response) => response.writeHead(200, 'OK', ['vary', 'content-type', 'content-type', type]),
    ];
    const ends: Promise<void>[] = [];
    for (const writeHead of heads) {
      const answer = fetch(url);
      const response = await next();
      writeHead(response);
      response.write('data: 1\n\n');
      ends.push(assert.rejects((await answer).text()));
    }
    ends.push(assert.rejects(fetch(url).then((answer) => answer.text())));
    const late = await next();
    term.begin('loop');
    void handOver();
    late.writeHead(200, { 'content-type': type }).write('data: 1\n\n');
    assert.equal(term.progress?.waitingFor, 'the body of a leadership() loop');
    await Promise.all(ends);
  });

  it('with endStreams: false they are neither ended nor waited for', async () => {
    const { handOver, next, untilHandedOver, url } = await newHttpLeader({ endStreams: false });
    const answer = fetch(url);
    const response = await next();
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('1');
    void handOver();
    await untilHandedOver();
    response.end('2');
    assert.equal(await (await answer).text(), '12');
  });

  it('a slow sender gets its refusal at once, and its connection is not reset', async () => {
    const { begun, handOver, port, server, term } = await newHttpLeader({ status: 425 });
    term.begin('loop');
    void handOver();
    const size = 8 << 20;
    const socket = send(port, `POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${size}\r\n\r\n`);
    const [request] = (await once(server, 'request')) as [IncomingMessage];
    assert.match(String(await once(socket, 'data')), /^HTTP\/1.1 425 /);
    socket.write(Buffer.alloc(size));
    assert.deepEqual(await once(socket.resume(), 'close'), [false]);
    assert.ok(request.complete);
    assert.deepEqual([begun.length, term.has('call')], [0, false]);
  });

  it('a caller that knows a later leader is refused', async () => {
    const { url } = await newHttpLeader();
    const headers = {
      'herald-election': election,
      'herald-lineage': '4000000000',
      'herald-epoch': '1',
    };
    assert.equal((await fetch(url, { headers })).status, 421);
  });

  it('a former leader records the callers that still treat it as the leader', async () => {
    const { handOver, term, url } = await newHttpLeader();
    await handOver();
    const call = (epoch: bigint) =>
      fetch(url, {
        headers: {
          'herald-election': election,
          'herald-lineage': String(term.ticket.lineage),
          'herald-epoch': String(epoch),
        },
      });
    await call(term.held.epoch + 1_000n);
    assert.equal(term.ticket.calledAtMs, -Infinity);
    assert.equal((await call(term.held.epoch)).status, 421);
    assert.ok(term.ticket.calledAtMs > -Infinity);
  });

  for (const status of [421, 425]) {
    it(`a ${status} leaves the connection open only if client.fetch has dialled this leader itself`, async () => {
      const { address, handOver, port, term } = await newHttpLeader({ status });
      await handOver();
      const connectionAfter = async (headers: Record<string, string>) => {
        const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
        const socket = send(port, `GET / HTTP/1.1\r\nhost: a\r\n${lines.join('')}\r\n`);
        const head = String(await once(socket, 'data'));
        assert.ok(head.startsWith(`HTTP/1.1 ${status} `), head);
        return /^connection: (\S+)/im.exec(head)?.[1];
      };
      const { epoch } = term.held;
      const token = {
        'herald-election': election,
        'herald-lineage': String(term.ticket.lineage),
        'herald-epoch': `${epoch}`,
      };
      const direct = { ...token, ...dialledHeader(address) };
      assert.equal(await connectionAfter(direct), 'keep-alive');
      const others = {
        'an earlier client, or withLeader': token,
        'a proxy at another address': { ...direct, ...dialledHeader('proxy:8080') },
        'a proxy that adds a header': { ...direct, 'x-forwarded-for': '10.0.0.9' },
        'a balancer at the address of all replicas': { ...direct, 'herald-epoch': `${epoch + 1n}` },
      };
      for (const [name, headers] of Object.entries(others))
        assert.equal(await connectionAfter(headers), 'close', name);
    });
  }

  it('a status that is not an error status is rejected', async () => {
    const { guard } = await newLeader();
    const wanted = { code: 'INVALID_ARGUMENT', message: /^status: .*400.*599/ };
    assert.throws(() => guard.middleware({ status: 200 }), wanted);
    assert.throws(() => guard.middleware(425 as never), { message: /^options: / });
  });

  it('Fastify is guarded with one hook', async () => {
    const { guard, handOver, term, untilHandedOver } = await newLeader();
    const guarded = guard.middleware();
    const app = Fastify({ forceCloseConnections: true });
    app.addHook('preHandler', (request, reply, next) => guarded(request.raw, reply.raw, next));
    const answers: ((text: string) => void)[] = [];
    app.post('/', () => new Promise((resolve) => answers.push(resolve)));
    const url = await app.listen({ host: '127.0.0.1', port: 0 });
    disposals.push(() => app.close());
    const post = () => fetch(url, { method: 'POST', body: 'order' });
    const answer = post();
    const answerWith = await eventually('the handler runs', () => answers.shift());
    void handOver();
    assert.equal((await post()).status, 421);
    assert.deepEqual([term.held.isLeader(), answers], [true, []]);
    answerWith('paid');
    assert.equal(await (await answer).text(), 'paid');
    await untilHandedOver();
  });
});

describe('P8.2: the middleware over HTTP/2', () => {
  async function newFormerLeader(options?: GuardMiddlewareOptions) {
    const { guard, handOver } = await newLeader();
    await handOver();
    const guarded = guard.middleware(options);
    const server = createHttp2Server((request, response) =>
      guarded(request as never, response as never, () => assert.fail('it ran')),
    );
    const streams = new Set<unknown>();
    server.on('stream', (stream) => streams.add(stream.on('close', () => streams.delete(stream))));
    server.on('session', (session) => disposals.push(() => session.destroy()));
    await listenOnLoopback(server);
    disposals.push(() => server.close());
    return { address: `127.0.0.1:${portOf(server)}`, streams };
  }

  it('gives a stub the refusal of gRPC, even during an upload', async () => {
    const { address, streams } = await newFormerLeader();
    const client = new Client(address, credentials.createInsecure());
    disposals.push(() => client.close());
    for (const size of [0, 2 ** 21]) {
      const error = await new Promise<ServiceError | null>((resolve) =>
        client.makeUnaryRequest('/a.B/Pay', () => Buffer.alloc(size), String, '', resolve),
      );
      assert.equal(readNotLeader(error!)?.election, election);
      assert.match(error!.details, /^not the leader of /);
      await eventually('its stream has closed', () => streams.size === 0);
    }
  });

  for (const [type, given, expected] of [
    ['application/grpc+proto', undefined, [200, '9']],
    ['application/grpc', 421, [421, undefined]],
    ['application/grpc-web+proto', undefined, [421, undefined]],
    ['application/connect+proto', undefined, [421, undefined]],
  ] as const) {
    it(`answers ${type} with ${expected[0]} if its status is ${given}`, async () => {
      const { address } = await newFormerLeader({ status: given });
      const session = connectHttp2(`http://${address}`).on('error', String);
      disposals.push(() => session.destroy());
      const call = session.request({ ':method': 'POST', 'content-type': type }).end();
      const [head, flags] = (await once(call, 'response')) as [IncomingHttpHeaders, number];
      assert.deepEqual([head[':status'], head['grpc-status']], expected);
      assert.equal(Boolean(flags & constants.NGHTTP2_FLAG_END_STREAM), expected[0] === 200);
    });
  }

  it('is the only one that refuses as gRPC does', async () => {
    const { handOver, url } = await newHttpLeader();
    await handOver();
    const headers = { 'content-type': 'application/grpc' };
    assert.equal((await fetch(url, { method: 'POST', headers })).status, 421);
  });
});

const upgrade = (protocol: string, method = 'GET'): string =>
  `${method} / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: ${protocol}\r\n` +
  'sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n';

/** Guards upgrades as docs/STREAMS.md shows it. */
async function newUpgradingLeader(options?: GuardMiddlewareOptions) {
  const leader = await newHttpLeader(options);
  const guarded = leader.guard.middleware(options);
  leader.server.on('upgrade', (request, socket: Socket) => {
    disposals.push(() => socket.destroy());
    const response = new ServerResponse(request);
    response.assignSocket(socket);
    guarded(request, response, () => leader.begun.push(response));
  });
  return leader;
}

async function newFastifyLeader() {
  const leader = await newLeader();
  const guarded = leader.guard.middleware();
  const app = Fastify({ forceCloseConnections: true });
  disposals.push(() => app.close());
  await app.register(websocket);
  app.addHook('preHandler', (request, reply, next) => guarded(request.raw, reply.raw, next));
  app.get('/', { websocket: true }, () => undefined);
  app.post('/', () => 'paid');
  await app.listen({ host: '127.0.0.1', port: 0 });
  return { ...leader, app, port: portOf(app.server) };
}

const untilClosed = (socket: Socket) =>
  eventually('the connection has ended', () => socket.resume().destroyed);

describe('P12: an upgraded connection', () => {
  it('is not waited for, and ends when no new work may begin', async () => {
    const { handOver, next, port, term } = await newUpgradingLeader();
    const socket = send(port, upgrade('websocket'));
    await next();
    assert.equal(term.has('call'), false);
    term.begin('loop');
    void handOver();
    await untilClosed(socket);
  });

  it('stays with endStreams: false', async () => {
    const { handOver, next, port } = await newUpgradingLeader({ endStreams: false });
    send(port, upgrade('websocket'));
    const { socket } = await next();
    await handOver();
    assert.equal(socket?.destroyed, false);
  });

  it('is closed after its refusal', async () => {
    const { handOver, port, term } = await newUpgradingLeader();
    term.begin('loop');
    void handOver();
    const socket = send(port, upgrade('websocket'));
    assert.match(String(await once(socket, 'data')), /^HTTP\/1.1 421 /);
    await untilClosed(socket);
  });

  for (const [server, start, protocol] of [
    ['ignores upgrades', newHttpLeader, 'h2c'],
    ['ignores upgrades', newHttpLeader, 'websocket'],
    ['has a listener for them', newUpgradingLeader, 'h2c'],
  ] as const) {
    it(`is not a POST that offers ${protocol} to a server that ${server}`, async () => {
      const { handOver, next, port, term, untilHandedOver } = await start();
      const socket = send(port, upgrade(protocol, 'POST'));
      const response = await next();
      void handOver();
      assert.equal(term.progress?.waitingFor, 'a guarded call');
      response.end('paid');
      assert.match(String(await once(socket, 'data')), /^HTTP\/1.1 200 /);
      await untilHandedOver();
    });
  }

  it('of @fastify/websocket ends with the leadership, and the next one is refused', async () => {
    const { handOver, port, term } = await newFastifyLeader();
    const socket = send(port, upgrade('websocket'));
    assert.match(String(await once(socket, 'data')), /^HTTP\/1.1 101 /);
    assert.equal(term.has('call'), false);
    term.begin('loop');
    void handOver();
    await untilClosed(socket);
    assert.match(String(await once(send(port, upgrade('websocket')), 'data')), /^HTTP\/1.1 421 /);
  });
});

describe('a request that a test injects', () => {
  it('is answered by a leader, and leaves no work behind', async () => {
    const { app, term } = await newFastifyLeader();
    assert.equal((await app.inject({ method: 'POST', url: '/', payload: {} })).body, 'paid');
    await app.injectWS('/');
    await eventually('no call is left', () => !term.has('call'));
  });

  it('is refused before the middleware returns', async () => {
    const { guard, handOver, term } = await newLeader();
    term.begin('loop');
    void handOver();
    const guarded = guard.middleware();
    const app = Fastify();
    disposals.push(() => app.close());
    await app.register(websocket);
    const hasEnded: boolean[] = [];
    app.addHook('preHandler', (request, reply, next) => {
      guarded(request.raw, reply.raw, next);
      hasEnded.push(reply.raw.writableEnded);
    });
    app.get('/', { websocket: true }, () => undefined).post('/', () => 'paid');
    assert.equal((await app.inject({ method: 'POST', url: '/', payload: {} })).statusCode, 421);
    await assert.rejects(app.injectWS('/'), /421/);
    assert.deepEqual(hasEnded, [true, true]);
  });
});

it('a guard for an elector that was not awaited reports the missing await', async () => {
  const elector = Promise.resolve();
  const wanted = { code: 'INVALID_ARGUMENT', message: /^elector: .*got a promise: await it$/ };
  assert.throws(() => leaderGuard(elector as never, election), wanted);
  await elector;
});

const same = (value: Buffer): Buffer => value;
const one = Buffer.from('1');

async function newGrpcLeader(options?: GuardInterceptorOptions) {
  const leader = await newLeader();
  const server = new Server({ interceptors: [leader.guard.interceptor(options)] });
  type Call = ServerWritableStream<Buffer, Buffer>;
  const begun: { call: Call; done: sendUnaryData<Buffer> }[] = [];
  const handler = (call: Call, done: sendUnaryData<Buffer>) => void begun.push({ call, done });
  server.register('/shop/Pay', handler as never, same, same, 'unary');
  server.register('/shop/Watch', handler as never, same, same, 'serverStream');
  const port = await new Promise<number>((resolve) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, at) => resolve(at));
  });
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  disposals.push(() => {
    client.close();
    server.forceShutdown();
  });
  const pay = () => {
    const call = client.makeUnaryRequest('/shop/Pay', same, same, one, () => undefined);
    return { call, code: once(call, 'status').then(([ended]) => (ended as ServiceError).code) };
  };
  const watch = () => client.makeServerStreamRequest('/shop/Watch', same, same, one);
  return { ...leader, pay, watch, next: () => eventually('a handler runs', () => begun.shift()) };
}

describe('P12: behind the interceptor', () => {
  it('streams end at once, and a call with one answer keeps the leadership until that is sent', async () => {
    const { guard, handOver, next, pay, term, untilHandedOver, watch } = await newGrpcLeader();
    const { code } = pay();
    const { done } = await next();
    const ended = once(watch().resume(), 'error');
    await next();
    void handOver();
    assert.equal(((await ended)[0] as ServiceError).code, status.ABORTED);
    assert.equal(await pay().code, status.FAILED_PRECONDITION);
    assert.equal(guard.leadership()?.signal.aborted, false);
    done(null, one);
    assert.ok(term.has('call'), 'the answer has not left yet');
    assert.equal(await code, status.OK);
    await untilHandedOver();
  });

  it('a cancelled call counts until its handler answers', async () => {
    const { handOver, next, pay, term, untilHandedOver } = await newGrpcLeader();
    const sent = pay();
    const { call, done } = await next();
    sent.call.cancel();
    await once(call, 'cancelled');
    void handOver();
    assert.equal(term.progress?.waitingFor, 'a guarded call');
    done(null, one);
    await untilHandedOver();
  });

  it('with endStreams: false a stream is not waited for', async () => {
    const { handOver, next, untilHandedOver, watch } = await newGrpcLeader({ endStreams: false });
    const ended = once(watch().resume(), 'end');
    const { call } = await next();
    void handOver();
    await untilHandedOver();
    call.end();
    await ended;
  });
});
