/** The goodbye of a stream, with a real elector and real sockets. */
import assert from 'node:assert/strict';
import { pbkdf2, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  createServer,
  request as httpRequest,
  ServerResponse,
  type IncomingMessage,
} from 'node:http';
import { connect as connectHttp2, constants, createServer as createHttp2Server } from 'node:http2';
import { createServer as createTlsServer } from 'node:https';
import { connect, type Server as NetServer, type Socket } from 'node:net';
import type { Transform } from 'node:stream';
import { after, afterEach, before, describe, mock, it as test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { DeflateRaw, Gzip } from 'node:zlib';
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  status,
  type ServerDuplexStream,
  type ServiceError,
} from '@grpc/grpc-js';
import { CertificateAuthority } from '@herald/certs';
import { parseNodeId } from '@herald/core';
import {
  eventually,
  listenOnLoopback,
  patienceMs,
  portOf,
  startEtcd,
  type EtcdServer,
} from '@herald/testbed';
import { WebSocket, WebSocketServer } from 'ws';
import { runtimeOf } from '../candidacy.ts';
import { createTestElector } from '../memory/index.ts';
import { compress } from '../test-support/compress.ts';
import { election, newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { planned } from '../term/hand-over-mode.ts';
import { Streams } from '../term/stream-ending.ts';
import type { Term } from '../term/term.ts';
import { eventStream } from './http-stream.ts';
import { leaderGuard } from './leader-guard.ts';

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

function it(title: string, body: () => Promise<void>): void {
  void test(title, { timeout: patienceMs }, body);
}

async function newLeader(stopTimeoutMs = 600_000) {
  const id = parseNodeId('a');
  const member = new MemoryGossip(id);
  const prefix = `streams-${++prefixCount}`;
  const given = { name: id, gossip: member, prefix, endpoint: etcd.endpoint, waitMs: 600_000 };
  const { candidacy, runtime } = await newContestant({ ...given, stopTimeoutMs });
  const term = await eventually('it leads', () => runtimeOf(candidacy).campaign.term);
  disposals.push(() => {
    runtime.hurry();
    return runtime.close();
  });
  const guard = leaderGuard({ id, member, election: () => candidacy }, election);
  const handOver = (graceful = true) => candidacy.stepDown('test', { graceful });
  return { guard, term, handOver, runtime, signal: term.open.signal };
}

const views = ['open', 'held'] as const;

async function listen(server: NetServer): Promise<string> {
  server.on('connection', (socket: Socket) => disposals.push(() => socket.destroy()));
  await listenOnLoopback(server);
  disposals.push(() => server.close());
  return `127.0.0.1:${portOf(server)}`;
}

async function newEventStream(
  protocol: 'HTTP/1' | 'HTTP/2' = 'HTTP/1',
  { isCompressed = false, method = 'GET', stopTimeoutMs = 600_000 } = {},
) {
  const leader = await newLeader(stopTimeoutMs);
  /** Runs before any listener that the stream could add. */
  const first = { open: (): unknown => undefined, held: (): unknown => undefined };
  for (const view of views) leader.term[view].signal.addEventListener('abort', () => first[view]());
  const server = protocol === 'HTTP/1' ? createServer() : createHttp2Server();
  const url = `http://${await listen(server)}`;
  const begun = once(server, 'request');
  const answer = protocol === 'HTTP/1' ? getHttp1(url, method) : getHttp2(url, method);
  const [request, response] = (await begun) as [IncomingMessage, ServerResponse];
  if (isCompressed) compress(response);
  leader.guard.middleware()(request, response, () => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('hello ');
  });
  const body = (await answer) as AsyncIterable<Uint8Array>;
  const read = async (): Promise<string> => {
    let all = '';
    try {
      for await (const chunk of body) all += Buffer.from(chunk).toString();
      return `${all}(complete)`;
    } catch {
      return `${all}(broken)`;
    }
  };
  return { ...leader, first, response, read, server };
}

/** Holds on to the response, because undici closes the connection of an unread one that is garbage-collected. */
async function getHttp1(url: string, method = 'GET') {
  const answer = await fetch(url, { method });
  disposals.push(() => answer);
  return answer.body;
}

function getHttp2(url: string, method = 'GET') {
  const session = connectHttp2(url).on('error', () => undefined);
  disposals.push(() => session.destroy());
  return session.request({ ':method': method }, { endStream: true });
}

/** Delays each chunk of a kind of compression, as a thread pool does that many large messages share. */
function slowDown({ prototype }: { prototype: Transform }, delayMs: number): void {
  const transform = Reflect.get(prototype, '_transform');
  prototype._transform = function (...args) {
    setTimeout(() => (this.destroyed ? undefined : transform.apply(this, args)), delayMs).unref();
  };
  disposals.push(() => Reflect.deleteProperty(prototype, '_transform'));
}

/** Counts with a timer like that of the 100 rounds, so that a busy machine delays both alike. */
async function endsBeforeLastRound(handingOver: Promise<unknown>): Promise<boolean> {
  let rounds = 0;
  const counter = setInterval(() => rounds++, 50);
  disposals.push(() => clearInterval(counter));
  await handingOver;
  return rounds < 90;
}

describe('P12.7: server-sent events', () => {
  for (const protocol of ['HTTP/1', 'HTTP/2'] as const) {
    for (const view of views) {
      it(`over ${protocol} end in order at the signal of the ${view} leadership, despite a late write`, async () => {
        const { handOver, read, response, term } = await newEventStream(protocol);
        term[view].signal.addEventListener('abort', () => response.end('bye ').write('late '));
        const all = read();
        await handOver();
        assert.equal(await all, 'hello bye (complete)');
      });
    }

    it(`over ${protocol} get the goodbye of a listener with a stop timeout of 0, and no rounds`, async () => {
      const { first, handOver, read, response } = await newEventStream(protocol, {
        stopTimeoutMs: 0,
      });
      first.held = () => response.end('bye ');
      let hasWaited = false;
      first.open = () => setTimeout(() => (hasWaited = !response.writableEnded), 45);
      const all = read();
      await handOver();
      assert.deepEqual([await all, hasWaited], ['hello bye (complete)', false]);
    });

    it(`over ${protocol} are cut after the goodbye, if the handler does not end them`, async () => {
      const { handOver, read, response, signal } = await newEventStream(protocol);
      void once(signal, 'abort').then(() => response.write('bye '));
      const all = read();
      await handOver();
      assert.equal(await all, 'hello bye (broken)');
      response.write('late');
    });
  }

  it('that carry on are cut after the last signal, and before the key goes', async () => {
    const { first, handOver, response, term } = await newEventStream();
    const writer = setInterval(() => response.write('task'), 1);
    disposals.push(() => clearInterval(writer));
    const steps: string[] = [];
    const note = (step: string) => steps.push(response.destroyed ? `cut, ${step}` : step);
    first.open = () => setTimeout(note, 40, 'rounds');
    first.held = () => note('last signal');
    term.ticket.signal.addEventListener('abort', () => note('key'));
    await handOver();
    assert.deepEqual(steps, ['rounds', 'last signal', 'cut, key']);
  });

  it('do not let a part of an upload pass for the whole', async () => {
    const server = createServer();
    await listen(server);
    const upload = connect({ port: portOf(server), host: '127.0.0.1', allowHalfOpen: true });
    disposals.push(() => upload.destroy());
    upload.write('POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 21\r\n\r\nfirst half');
    const [request, response] = (await once(server, 'request')) as [
      IncomingMessage,
      ServerResponse,
    ];
    const heard: string[] = [];
    request.on('data', (data: Buffer) => heard.push(data.toString()));
    request.on('end', () => heard.push('(complete)'));
    await eventually('the handler has the first half', () => heard.length > 0);
    upload.write('second half');
    eventStream(request, response, () => false, {
      closed: Promise.resolve(),
      serverListeners: [],
    }).cutGently?.();
    await eventually('the second half has arrived', () => request.complete);
    assert.deepEqual(heard, ['first half']);
  });

  it('cost no time if none is open', async () => {
    const { handOver, response, term } = await newEventStream();
    await once(response.end(), 'close');
    const handingOver = handOver();
    assert.ok(term.ticket.signal.aborted);
    await handingOver;
  });

  it('have 50 ms after the last signal too, also if a shutdown joins the hand-over', async () => {
    const { first, handOver, read, response, runtime } = await newEventStream();
    first.held = () => {
      setTimeout(() => response.end('bye '), 40);
      void runtime.leave({ waitsFor: 'cleanup' });
    };
    const all = read();
    await handOver();
    assert.equal(await all, 'hello bye (complete)');
  });

  for (const change of ['close', 'stepDown', 'pause'] as const) {
    it(`do not hold up ${change}() under fake timers`, async () => {
      const { handOver, response, runtime } = await newEventStream('HTTP/1', {
        isCompressed: true,
      });
      const changes = {
        close: () => runtime.close(undefined, planned),
        stepDown: handOver,
        pause: () => runtime.pause(),
      };
      const clearReal = clearTimeout;
      mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'setImmediate'] });
      // The fake would leave the elector's earlier timers running, and these keep the process alive.
      globalThis.clearTimeout = clearReal;
      disposals.push(() => mock.timers.reset());
      await changes[change]();
      assert.ok(response.destroyed);
    });
  }

  it('get their goodbye in a shutdown that has no work to wait for', async () => {
    const { read, response, runtime, signal } = await newEventStream();
    signal.addEventListener('abort', () => setTimeout(() => response.end('bye '), 40));
    const all = read();
    await runtime.close(undefined, planned);
    assert.equal(await all, 'hello bye (complete)');
  });

  it('are cut before a shutdown ends, also without a standby', async () => {
    for (const before of ['nothing', 'pause', 'second signal']) {
      const { response, runtime } = await newEventStream();
      const writer = setInterval(() => response.write('more'), 1);
      disposals.push(() => clearInterval(writer));
      if (before === 'pause') await runtime.pause();
      if (before === 'second signal') runtime.hurry();
      await runtime.close(undefined, planned);
      assert.ok(response.destroyed, `after ${before}`);
    }
  });

  it('get their goodbye from an in-memory elector, and are cut without a timer', async () => {
    for (const view of [undefined, ...views]) {
      const saysGoodbye = view !== undefined;
      const kit = createTestElector({ elections: [election] });
      const open = await kit.grant();
      const guard = leaderGuard(kit.elector, election);
      const { signal } = view === 'held' ? guard.leadership()! : open;
      const guarded = guard.middleware();
      const server = createServer();
      const answer = fetch(`http://${await listen(server)}`);
      const [request, response] = (await once(server, 'request')) as [
        IncomingMessage,
        ServerResponse,
      ];
      guarded(request, response, () => {
        response.writeHead(200, { 'content-type': 'text/event-stream' }).write('hello ');
        if (saysGoodbye) signal.addEventListener('abort', () => response.end('bye'));
      });
      const text = (await answer).text().catch(() => 'broken');
      await kit.elector.election(election).stepDown('test', { graceful: true });
      assert.ok(saysGoodbye || response.destroyed);
      assert.equal(await text, saysGoodbye ? 'hello bye' : 'broken');
    }
  });

  it('that their handler ends do not hold up a server that is closing', async () => {
    const { handOver, read, response, server, signal } = await newEventStream();
    const { socket } = response;
    signal.addEventListener('abort', () => response.end('bye '));
    server.close();
    const all = read();
    await handOver();
    assert.equal(await all, 'hello bye (complete)');
    assert.ok(socket?.writableEnded);
  });

  it('are cut although the reader stalls and the handler keeps writing', async () => {
    const { handOver, response } = await newEventStream();
    response.write(Buffer.alloc(32 << 20));
    const writer = setInterval(() => response.write('more'), 1);
    disposals.push(() => clearInterval(writer));
    await Promise.all([once(response, 'close'), handOver()]);
  });

  it('get a goodbye whose compression takes many rounds', async () => {
    const { first, handOver, read, response } = await newEventStream('HTTP/1', {
      isCompressed: true,
    });
    const goodbye = randomBytes(50_000).toString('hex');
    first.held = () => {
      slowDown(Gzip, 200);
      response.end(goodbye);
    };
    const all = read();
    await handOver();
    assert.ok((await all) === `hello ${goodbye}(complete)`);
  });

  it('that are compressed and silent stay open while another one gets its output from the pool', async () => {
    const streams = new Streams();
    const cut: string[] = [];
    const add = (name: string, isCompressed: boolean, step: number): void => {
      let count = 0;
      streams.add({
        mute: () => undefined,
        written: () => (count += step),
        isCompressed: () => isCompressed,
        cut: () => cut.push(name),
      });
    };
    add('plain', false, 1);
    add('writing', true, 1);
    add('silent', true, 0);
    streams.dismiss();
    await eventually('the cuts', () => streams.isEmpty);
    assert.equal(cut[0], 'plain');
  });

  it('do not wait for a compressed backlog in front of their goodbye', async () => {
    const { first, handOver, read, response } = await newEventStream('HTTP/1', {
      isCompressed: true,
    });
    slowDown(Gzip, 10);
    for (let count = 0; count < 500; count++) response.write('row ');
    first.open = () => response.end('bye');
    void read();
    assert.ok(await endsBeforeLastRound(handOver()));
  });

  it('do not wait for a compressed goodbye whose reader stalls', async () => {
    const { first, handOver, response } = await newEventStream('HTTP/1', { isCompressed: true });
    // This stands for a reader that has filled the buffers of the system, which pauses the compression.
    response.socket!.cork();
    response.socket!.write('unread');
    first.held = () => {
      slowDown(Gzip, 10_000);
      response.end('bye '.repeat(100));
    };
    assert.ok(await endsBeforeLastRound(handOver()));
  });

  it('are cut at once by a lost lease, even during a planned change', async () => {
    for (const isHandingOver of [false, true]) {
      const { handOver, response, signal, term } = await newEventStream();
      term.begin('loop');
      if (isHandingOver) void handOver();
      assert.deepEqual([signal.aborted, response.destroyed], [isHandingOver, false]);
      term.ticket.end('lease-lost');
      assert.ok(response.destroyed);
    }
  });

  it('are cut at once by a step-down that is not graceful', async () => {
    const { handOver, response, signal } = await newEventStream();
    const isCut = once(signal, 'abort').then(() => response.destroyed);
    await handOver(false);
    assert.ok(await isCut);
  });
});

describe('P12.8: an event stream', () => {
  for (const view of views) {
    for (const isCompressed of [false, true]) {
      const kind = isCompressed ? 'with compression' : 'without compression';
      const endingBy = async (end: (response: ServerResponse) => unknown): Promise<string> => {
        const { first, handOver, read, response } = await newEventStream('HTTP/1', {
          isCompressed,
        });
        // A handler that waits for the last signal carries on after the first.
        first.open = () => response.write('row ');
        first[view] = () => end(response);
        const all = read();
        await handOver();
        return all;
      };

      it(`${kind} looks broken if its handler only cleans up at the ${view} signal`, async () => {
        assert.match(await endingBy((response) => response.end()), /\(broken\)$/);
      });

      it(`${kind} is complete if its handler says goodbye at the ${view} signal`, async () => {
        for (const sayGoodbye of [
          (response: ServerResponse) => response.end('bye ').end(),
          (response: ServerResponse) => [response.write('bye '), response.end()],
        ])
          assert.match(await endingBy(sayGoodbye), / bye \(complete\)$/);
      });
    }
  }

  it('looks broken after a clean-up at a last signal that input on another stream has brought forward', async () => {
    const { first, handOver, read, response, term } = await newEventStream();
    let onInput = (): void => undefined;
    term.streams.add({
      mute: (given) => (onInput = given),
      written: () => 0,
      cut: () => undefined,
    });
    first.open = () => response.write('row ');
    const all = read();
    const handingOver = handOver();
    onInput();
    assert.ok(term.held.signal.aborted);
    response.end();
    await handingOver;
    assert.match(await all, /\(broken\)$/);
  });

  it('that begins after the signal is complete only if its handler writes', async () => {
    for (const writes of [true, false]) {
      const { guard, handOver } = await newLeader();
      const server = createServer();
      const answer = fetch(`http://${await listen(server)}`).then((found) => found.text());
      const [request, response] = (await once(server, 'request')) as [
        IncomingMessage,
        ServerResponse,
      ];
      guard.middleware()(request, response, () => undefined);
      const handingOver = handOver();
      if (writes) response.setHeader('content-type', 'text/event-stream').write('all');
      else response.writeHead(200, { 'content-type': 'text/event-stream' });
      response.end();
      assert.equal(await answer.catch(() => 'broken'), writes ? 'all' : 'broken');
      await handingOver;
    }
  });

  it('is complete if its handler ends it before any signal', async () => {
    const { read, response } = await newEventStream();
    response.end();
    assert.equal(await read(), 'hello (complete)');
  });
});

describe("P12.3: a POST's event stream", () => {
  /** Resolves when a GET's stream of the same leadership would have been cut. */
  const roundsOf = ({ streams }: Term) =>
    new Promise<void>((cut) => streams.add({ mute: String, written: () => 0, cut: () => cut() }));

  for (const protocol of ['HTTP/1', 'HTTP/2'] as const) {
    const newPost = (stopTimeoutMs = 600_000) =>
      newEventStream(protocol, { method: 'POST', stopTimeoutMs });

    it(`over ${protocol} delivers its result before the key goes`, async () => {
      const { handOver, read, response, term } = await newPost();
      const [all, handingOver] = [read(), handOver()];
      await roundsOf(term);
      assert.ok(term.held.isLeader());
      response.write('paid ');
      response.end();
      await handingOver;
      assert.equal(await all, 'hello paid (complete)');
    });

    it(`over ${protocol} is cut at the limit`, async () => {
      const { handOver, read } = await newPost(1);
      const all = read();
      await handOver();
      assert.match(await all, /\(broken\)$/);
    });

    it(`over ${protocol} is cut at a bare end after the signal, which ends the wait`, async () => {
      const { first, handOver, read, response } = await newPost();
      first.open = () => response.end();
      const all = read();
      await handOver();
      assert.match(await all, /\(broken\)$/);
    });

    it(`over ${protocol} is cut when the lease is lost`, async () => {
      const { read, term } = await newPost();
      const all = read();
      term.ticket.end('lease-lost');
      assert.match(await all, /\(broken\)$/);
    });
  }

  it('gets the rest of its upload after the signal', async () => {
    const { guard, handOver, term } = await newLeader();
    const server = createServer((request, response) =>
      guard.middleware()(request, response, () => {
        request.pipe(response.writeHead(200, { 'content-type': 'text/event-stream' }));
      }),
    );
    const upload = httpRequest(`http://${await listen(server)}`, { method: 'POST' });
    upload.write('first ');
    const [answer] = (await once(upload, 'response')) as [IncomingMessage];
    const handingOver = handOver();
    await roundsOf(term);
    upload.end('second');
    assert.equal((await answer.toArray()).join(''), 'first second');
    await handingOver;
  });
});

describe('P12.8: over HTTP/2', () => {
  /** The server has no listener for errors. */
  async function newCall({ stopTimeoutMs = 600_000, hasBegun = true, method = 'GET' } = {}) {
    const leader = await newLeader(stopTimeoutMs);
    const server = createHttp2Server();
    const session = connectHttp2(`http://${await listen(server)}`).on('error', () => undefined);
    disposals.push(() => session.destroy());
    const call = session.request({ ':method': method }).on('error', () => undefined);
    const [request, response] = (await once(server, 'request')) as [
      IncomingMessage,
      ServerResponse,
    ];
    leader.guard.middleware()(request, response, () => request.resume());
    const begin = () => response.writeHead(200, { 'content-type': 'text/event-stream' });
    if (hasBegun) await new Promise((sent) => begin().write('hello ', sent));
    let text = '';
    call.on('data', (data: Buffer) => (text += data.toString()));
    const outcome = new Promise((closed) => call.on('close', closed)).then(() => ({
      text,
      code: call.rstCode,
    }));
    return { ...leader, begin, outcome, response, server, session };
  }
  type Call = Awaited<ReturnType<typeof newCall>>;
  const loseLease = ({ term }: Call): unknown => term.ticket.end('lease-lost');

  const cuts: [string, (call: Call) => unknown, Parameters<typeof newCall>[0]?][] = [
    ['a hand-over', (call) => call.handOver()],
    ['the stop timeout', (call) => call.handOver(), { stopTimeoutMs: 0 }],
    ['a step-down that is not graceful', (call) => call.handOver(false)],
    ['a shutdown', (call) => call.runtime.close(undefined, planned)],
    ['a lost lease', loseLease],
    ['a bare end', (call) => [call.handOver(), call.response.end()]],
    ['a cut before a late end', (call) => [loseLease(call), call.response.end('late')]],
    [
      'a cut at the beginning',
      (call) => [loseLease(call), call.begin().end('late')],
      { hasBegun: false },
    ],
    [
      "a cut of an ended response's backlog",
      (call) => [call.response.end(Buffer.alloc(8 << 20)), loseLease(call)],
    ],
  ];
  for (const [name, cut, options] of cuts) {
    it(`${name} fails the read, and the session goes on`, async () => {
      const call = await newCall(options);
      const other = call.session.request();
      const [, answer] = (await once(call.server, 'request')) as [unknown, ServerResponse];
      await cut(call);
      assert.equal((await call.outcome).code, constants.NGHTTP2_INTERNAL_ERROR);
      answer.end('other');
      assert.equal((await other.toArray()).join(''), 'other');
    });
  }

  it("a cut is no error for a handler that waits for its caller's end", async () => {
    const call = await newCall();
    const closed = once(call.response.req.socket, 'close');
    await call.handOver();
    await closed;
    assert.equal((await call.outcome).code, constants.NGHTTP2_INTERNAL_ERROR);
  });

  it('a response that ends just before the cut is complete', async () => {
    // The caller keeps its side open, so only the reset closes the stream.
    const call = await newCall({ method: 'POST' });
    call.response.write('good');
    call.response.end('bye');
    loseLease(call);
    assert.deepEqual(await call.outcome, {
      text: 'hello goodbye',
      code: constants.NGHTTP2_NO_ERROR,
    });
  });
});

describe('P12.9: after the cut', () => {
  it('a stream accepts no write while its socket lingers for an upload', async () => {
    const { guard, handOver } = await newLeader(0);
    const server = createServer();
    await listen(server);
    const caller = connect({ port: portOf(server), host: '127.0.0.1', allowHalfOpen: true });
    disposals.push(() => caller.destroy());
    caller
      .on('error', () => undefined)
      .write('PUT / HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\n');
    const [request, response] = (await once(server, 'request')) as [
      IncomingMessage,
      ServerResponse,
    ];
    guard.middleware()(request, response, () => {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('hello');
    });
    await Promise.all([
      handOver(),
      once(request.socket, 'finish').then(() => assert.equal(response.write('late'), false)),
    ]);
  });

  it('the server sees a lost connection, although the handler ends the response', async () => {
    const { handOver, first, response } = await newEventStream();
    first.open = () => response.end('bye');
    const aborted = once(response.req, 'aborted').catch(() => undefined);
    await Promise.all([handOver(false), aborted]);
  });

  it('a wait for the end of a stream that waits behind another call ends, and crashes nothing', async () => {
    const { guard, handOver, signal } = await newLeader();
    const responses: ServerResponse[] = [];
    const server = createServer((request, response) => {
      if (responses.push(response) === 1) return;
      guard.middleware()(request, response, () =>
        response.writeHead(200, { 'content-type': 'text/event-stream' }),
      );
    });
    await listen(server);
    const caller = connect(portOf(server), '127.0.0.1').on('error', () => undefined);
    disposals.push(() => caller.destroy());
    caller.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(2));
    const stream = await eventually('both calls', () => responses[1]);
    const ended = once(signal, 'abort').then(() => new Promise((done) => stream.end(done)));
    const handingOver = handOver();
    await nextTurn().then(() => nextTurn());
    responses[0]?.end();
    await Promise.all([handingOver, ended]);
  });
});

async function newWebSocketLeader({ tls = false, perMessageDeflate = false } = {}) {
  const leader = await newLeader();
  const authority = tls ? await CertificateAuthority.create() : undefined;
  const issued = await authority?.issue({ hosts: ['127.0.0.1'] });
  const server = issued ? createTlsServer({ cert: issued.cert, key: issued.key }) : createServer();
  const sockets = new WebSocketServer({ noServer: true, perMessageDeflate });
  const guarded = leader.guard.middleware();
  server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
    const response = new ServerResponse(request);
    response.assignSocket(socket);
    guarded(request, response, () => sockets.handleUpgrade(request, socket, head, () => undefined));
  });
  const url = `${tls ? 'wss' : 'ws'}://${await listen(server)}`;
  const open = async () => {
    const caller = new WebSocket(url, { ca: authority?.ca });
    disposals.push(() => caller.terminate());
    const said: string[] = [];
    caller.on('message', (data: Buffer) => said.push(data.toString()));
    await once(caller, 'open');
    const end = once(caller, 'close').then(([code]) => [...said, code as number]);
    return { caller, end };
  };
  const sayGoodbye = (goodbye: string) =>
    once(leader.signal, 'abort').then(() => {
      for (const socket of sockets.clients) {
        socket.send(goodbye);
        socket.close(1012);
      }
    });
  return { ...leader, open, sayGoodbye, sockets: sockets.clients };
}

describe('P12.7: a WebSocket', () => {
  for (const tls of [false, true]) {
    it(`${tls ? 'with' : 'without'} TLS gets its goodbye although it keeps sending, and its handler gets nothing more`, async () => {
      const { handOver, open, sayGoodbye, signal, sockets } = await newWebSocketLeader({ tls });
      const { caller, end } = await open();
      let lateCount = 0;
      for (const socket of sockets) socket.on('message', () => (lateCount += +signal.aborted));
      const sender = setInterval(() => caller.send('more'), 1);
      disposals.push(() => clearInterval(sender));
      void sayGoodbye('bye');
      caller.send('on its way');
      await handOver();
      assert.deepEqual(await end, ['bye', 1012]);
      await eventually('the handler knows', () => sockets.size === 0);
      assert.equal(lateCount, 0);
    });
  }

  it('gets a compressed goodbye, among many others', async () => {
    const leader = await newWebSocketLeader({ perMessageDeflate: true });
    const callers = await Promise.all(Array.from({ length: 30 }, leader.open));
    const goodbye = 'bye '.repeat(1_000);
    void leader.sayGoodbye(goodbye);
    await leader.handOver();
    for (const { end } of callers) assert.deepEqual(await end, [goodbye, 1012]);
  });

  it('gets a large goodbye whose compression waits in the queue of `ws` for many rounds', async () => {
    const leader = await newWebSocketLeader({ perMessageDeflate: true });
    const callers = await Promise.all(Array.from({ length: 12 }, leader.open));
    const goodbye = randomBytes(50_000).toString('hex');
    slowDown(DeflateRaw, 100);
    leader.term.held.signal.addEventListener('abort', () => {
      for (const socket of leader.sockets) socket.send(goodbye);
    });
    await leader.handOver();
    for (const { end } of callers) assert.ok((await end)[0] === goodbye);
  });

  it('does not wait for a message that was being compressed at the signal', async () => {
    const { handOver, open, sockets } = await newWebSocketLeader({ perMessageDeflate: true });
    await open();
    slowDown(DeflateRaw, 10_000);
    for (const socket of sockets) socket.send('task'.repeat(500));
    assert.ok(await endsBeforeLastRound(handOver()));
  });

  it('waits only for the first compressed message after the signal', async () => {
    const leader = await newWebSocketLeader({ perMessageDeflate: true });
    await leader.open();
    const [socket] = leader.sockets;
    slowDown(DeflateRaw, 10);
    leader.signal.addEventListener('abort', () => {
      for (let count = 0; count < 500; count++) socket!.send('task'.repeat(500));
    });
    assert.ok(await endsBeforeLastRound(leader.handOver()));
  });

  it('is closed by the first message that its handler does not get, unlike a silent one', async () => {
    const { handOver, open, signal, sockets, term } = await newWebSocketLeader();
    const [sending, silent] = [await open(), await open()];
    term.held.signal.addEventListener('abort', () => {
      setTimeout(() => sockets.forEach((socket) => socket.close(1012)), 40);
    });
    // Writes prolong the rounds, so the message arrives before the last signal on a busy machine too.
    signal.addEventListener('abort', () => {
      for (const socket of sockets) socket.pong();
      sending.caller.send('lost');
    });
    await handOver();
    assert.deepEqual([await sending.end, await silent.end], [[1006], [1012]]);
  });

  for (const perMessageDeflate of [false, true]) {
    it(`${perMessageDeflate ? 'with' : 'without'} compression gets a goodbye at the last signal although it keeps sending`, async () => {
      const { handOver, open, sockets, term } = await newWebSocketLeader({ perMessageDeflate });
      const { caller, end } = await open();
      const sender = setInterval(() => caller.send('more', { compress: false }), 1);
      disposals.push(() => clearInterval(sender));
      const goodbye = 'bye '.repeat(1_000);
      void once(term.held.signal, 'abort').then(() => {
        for (const socket of sockets) {
          socket.send(goodbye);
          socket.close(1012);
        }
      });
      await handOver();
      assert.deepEqual(await end, [goodbye, 1012]);
    });
  }

  it('gets a compressed goodbye although it keeps sending, and the thread pool is busy', async () => {
    const { handOver, open, sayGoodbye } = await newWebSocketLeader({ perMessageDeflate: true });
    const { caller, end } = await open();
    const sender = setInterval(() => caller.send('more', { compress: false }), 1);
    disposals.push(() => clearInterval(sender));
    const goodbye = 'bye '.repeat(1_000);
    void sayGoodbye(goodbye);
    for (let job = 0; job < 4; job++) pbkdf2('', '', 50_000, 64, 'sha512', () => undefined);
    await handOver();
    assert.deepEqual(await end, [goodbye, 1012]);
  });

  it('looks broken without a goodbye, and is closed although its caller does not read', async () => {
    const { handOver, open, sockets } = await newWebSocketLeader();
    const { caller, end } = await open();
    caller.pause();
    await handOver();
    await eventually('the handler knows', () => sockets.size === 0);
    caller.resume();
    assert.deepEqual(await end, [1006]);
  });
});

for (const ends of [false, true])
  it(`P12.7: a gRPC stream that its handler ${ends ? 'ends' : 'leaves open'} gets its goodbye before ABORTED, and its handler gets nothing more`, async () => {
    const { guard, handOver, signal } = await newLeader();
    const server = new Server({ interceptors: [guard.interceptor()] });
    const same = (value: Buffer): Buffer => value;
    const heard: string[] = [];
    const chat = (call: ServerDuplexStream<Buffer, Buffer>): void => {
      call.on('data', (data: Buffer) => heard.push(data.toString()));
      void once(signal, 'abort').then(() => {
        for (const word of ['good', 'bye']) call.write(Buffer.from(word));
        if (ends) call.end();
      });
    };
    server.register('/shop/Chat', chat, same, same, 'bidi');
    const port = await new Promise<number>((resolve) => {
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, at) => resolve(at));
    });
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
    disposals.push(() => {
      client.close();
      server.forceShutdown();
    });
    const call = client.makeBidiStreamRequest('/shop/Chat', same, same);
    const said: string[] = [];
    call.on('data', (data: Buffer) => said.push(data.toString())).write(Buffer.from('early'));
    const ended = once(call, 'error');
    await eventually('the handler listens', () => heard.length > 0);
    call.write(Buffer.from('late'));
    await handOver();
    assert.equal(((await ended)[0] as ServiceError).code, status.ABORTED);
    assert.deepEqual([said, heard], [['good', 'bye'], ['early']]);
  });
