/** P5.3: work that sends several requests, beside other work of the same process. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { channel } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type RequestListener } from 'node:http';
import {
  connect,
  constants,
  createServer as createHttp2Server,
  type ServerHttp2Stream,
} from 'node:http2';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { listenOnLoopback, temporaryFolder } from '@herald/testbed';
import { NotLeaderError } from '../call/work-failure.ts';
import { HeraldClientError } from '../errors.ts';
import { atSuccessor, closedPort, failOver, startServer } from '../test-support/http-leaders.ts';

type Headers = Readonly<Record<string, string>>;
type Send = (url: string, headers: Headers, method?: string) => Promise<void>;

const senders: Record<string, Send> = {
  fetch: async (url, headers, method = 'POST') => {
    NotLeaderError.throwIfRefused(await fetch(url, { method, headers }));
  },
  'node:http': async (url, headers, method = 'POST') => {
    const sent = request(url, { method, headers }).end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    NotLeaderError.throwIfRefused(response.resume());
  },
};

const observedChannels = [
  ...['request:create', 'client:sendHeaders', 'request:headers'].map((each) => `undici:${each}`),
  ...['request.created', 'request.start', 'response.finish'].map((each) => `http.client.${each}`),
  'http2.client.stream.created',
];

/** Each answer closes its connection, so that the next request has to connect. */
const answer: RequestListener = ({ url }, response) => {
  response.setHeader('connection', 'close');
  if (url === '/guard') response.setHeader('herald-reason', 'NOT_LEADER');
  response.writeHead({ '/guard': 425, '/421': 421, '/503': 503 }[url ?? ''] ?? 200).end();
};

/** Makes `act` the doing of another part of the program, even if the work waits for it. */
const elsewhere = <Act extends () => unknown>(act: Act): Act => AsyncLocalStorage.bind(act);

const shown = (outcome: unknown): unknown =>
  outcome instanceof HeraldClientError && outcome.mayHaveRun ? 'may have run' : outcome;

test('P5.3: a POST is not repeated if its leader redirects it and crashes', async () => {
  using leader = await startServer((_request, response) => {
    response.writeHead(303, { location: '/receipt', connection: 'close' });
    response.end(() => leader[Symbol.dispose]());
  });
  const outcome = await failOver(leader.address, ({ address }, { headers }) =>
    fetch(`http://${address}/`, { method: 'POST', headers }),
  );
  assert.deepEqual([shown(outcome), leader.requests], ['may have run', 1]);
});

test('P5.3: a request on a kept Unix socket counts, and leaves no listener there', async (t) => {
  await using folder = await temporaryFolder('herald-sent');
  const socketPath = join(folder.path, 's');
  const server = createServer((_request, response) => response.end()).listen(socketPath);
  t.after(() => server.close().closeAllConnections());
  const post = async (headers: Headers) => {
    const sent = request({ socketPath, method: 'POST', headers }).end();
    sent.on('response', (response) => response.resume());
    await once(sent, 'close');
    return [sent.reusedSocket, sent.socket?.listenerCount('connect')];
  };
  await post({});
  const outcome = await failOver(`127.0.0.1:${String(await closedPort())}`, async (at, work) => {
    assert.deepEqual(await post(work.headers), [true, 0]);
    await fetch(`http://${at.address}/`, { headers: work.headers });
  });
  assert.equal(shown(outcome), 'may have run');
});

for (const [name, send] of Object.entries(senders)) {
  /** Runs `before` in the work, and then crashes the leader and sends a request. */
  const afterCrash = async (before: (url: string, headers: Headers) => Promise<unknown>) => {
    using leader = await startServer(answer);
    const url = `http://${leader.address}`;
    const outcome = await failOver(leader.address, async (_leader, { headers }) => {
      await before(url, headers);
      leader[Symbol.dispose]();
      await send(url, headers);
    });
    return shown(outcome);
  };

  test(`P5.3: ${name}: a connect error proves nothing after a request that may be the work's`, async () => {
    assert.equal(await afterCrash(send), 'may have run');
    assert.equal(await afterCrash((url) => send(url, {})), 'may have run');
    const nested = (url: string) =>
      failOver(new URL(url).host, (_leader, { headers }) => send(url, headers));
    assert.equal(await afterCrash(nested), 'may have run');
    assert.equal(await afterCrash(AsyncLocalStorage.bind(nested)), 'may have run');
    assert.equal(
      await afterCrash(AsyncLocalStorage.bind((url: string) => send(url, {}))),
      'may have run',
    );
  });

  test(`P5.3: ${name}: work fails over after a refusal, or a request to another server`, async () => {
    using other = await startServer(answer);
    assert.equal(await afterCrash(() => send(`http://${other.address}`, {})), atSuccessor);
    for (const path of ['/guard', '/421']) {
      const refused = (url: string, headers: Headers) => send(url + path, headers).catch(String);
      assert.equal(await afterCrash(refused), atSuccessor);
    }
  });

  test(`P5.3: ${name}: calls that begin after a crash fail over, with or without headers`, async () => {
    using leader = await startServer(answer);
    await failOver(leader.address, () => send(`http://${leader.address}`, {}));
    leader[Symbol.dispose]();
    for (const address of [leader.address, `localhost:${String(await closedPort())}`]) {
      const calls = [true, false, true, false].map((hasHeaders) =>
        failOver(address, (_leader, { headers }) =>
          send(`http://${address}`, hasHeaders ? headers : {}),
        ),
      );
      assert.deepEqual(await Promise.all(calls), Array(4).fill(atSuccessor));
    }
  });

  test(`P5.3: ${name}: a refusal is followed, unless a write of the same work came before it`, async () => {
    using leader = await startServer(answer);
    const url = `http://${leader.address}`;
    const refusedAfter = async (before: (headers: Headers) => Promise<unknown>) =>
      shown(
        await failOver(leader.address, async (_leader, { headers }) => {
          await before(headers);
          await send(`${url}/guard`, headers);
        }),
      );
    assert.equal(await refusedAfter((headers) => send(url, headers)), 'may have run');
    assert.equal(await refusedAfter((headers) => send(url, headers, 'GET')), atSuccessor);
    const withoutHeaders = () => send(url, {});
    const call = () => failOver(leader.address, (_leader, { headers }) => send(url, headers));
    for (const write of [withoutHeaders, call]) {
      assert.equal(await refusedAfter(write), 'may have run');
      assert.equal(await refusedAfter(elsewhere(write)), atSuccessor);
    }
    const ownRefusal = await failOver(leader.address, async (_leader, { headers }) => {
      await send(`${url}/503`, headers);
      throw new NotLeaderError();
    });
    assert.equal(ownRefusal, atSuccessor);
  });
}

/** An HTTP/2 leader that answers as a gRPC server does. It refuses `/guard`, and the first stream of `/retired`. */
async function startHttp2Leader(t: TestContext) {
  let isRetired = false;
  const server = createHttp2Server().on(
    'stream',
    (stream: ServerHttp2Stream, { ':path': path }) => {
      stream.on('error', () => undefined).resume();
      const head = { ':status': 200, 'content-type': 'application/grpc' };
      if (path === '/retired' && !isRetired) {
        isRetired = true;
        stream.close(constants.NGHTTP2_REFUSED_STREAM);
      } else if (path === '/debit') {
        stream.respond(head, { waitForTrailers: true });
        stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
        stream.end(Buffer.alloc(5));
      } else {
        const refusal = { 'grpc-status': '9', 'herald-reason': 'NOT_LEADER' };
        stream.respond({ ...head, ...refusal }, { endStream: true });
      }
    },
  );
  server.on('session', (session) => t.after(() => session.destroy()));
  t.after(() => server.close());
  return `127.0.0.1:${String(await listenOnLoopback(server))}`;
}

type Call = (path: string, headers: Headers) => Promise<unknown>;

/** Each opens one connection, which all runs share. */
const http2Callers: Record<string, (t: TestContext, address: string) => Call> = {
  'grpc-js': (t, address) => {
    const client = new Client(address, credentials.createInsecure());
    t.after(() => client.close());
    const same = (bytes: Buffer): Buffer => bytes;
    const call = promisify(client.makeUnaryRequest.bind(client)) as (
      ...all: unknown[]
    ) => Promise<unknown>;
    return (path, headers) =>
      call(path, same, same, Buffer.alloc(0), Metadata.fromHttp2Headers(headers));
  },
  'node:http2': (t, address) => {
    const session = connect(`http://${address}`).on('error', () => undefined);
    t.after(() => session.destroy());
    return async (path, headers) => {
      const stream = session.request({ ':method': 'POST', ':path': path, ...headers });
      const [head] = (await once(stream.end().resume(), 'response')) as [object];
      if ('herald-reason' in head) throw new NotLeaderError();
    };
  },
};

for (const [name, open] of Object.entries(http2Callers)) {
  for (const how of ['with', 'without']) {
    test(`P5.3: ${name} ${how} headers: a refusal is followed, unless another call of the work has run`, async (t) => {
      const [address, other] = [await startHttp2Leader(t), await startHttp2Leader(t)];
      const [call, callOther] = [open(t, address), open(t, other)];
      const refusedAfter = async (before: (headers: Headers) => Promise<unknown>) =>
        shown(
          await failOver(address, async (_leader, context) => {
            const headers = how === 'with' ? context.headers : {};
            await before(headers);
            await call('/guard', headers).catch(() => Promise.reject(new NotLeaderError()));
          }),
        );
      assert.equal(await refusedAfter((headers) => call('/debit', headers)), 'may have run');
      assert.equal(await refusedAfter(() => Promise.resolve()), atSuccessor);
      assert.equal(
        await refusedAfter((headers) => call('/guard', headers).catch(String)),
        atSuccessor,
      );
      assert.equal(
        await refusedAfter((headers) => call('/retired', headers).catch(String)),
        atSuccessor,
      );
      assert.equal(await refusedAfter(elsewhere(() => call('/debit', {}))), atSuccessor);
      assert.equal(await refusedAfter(() => callOther('/debit', {})), atSuccessor);
    });
  }
}

test("a logger or an exporter that posts a batch in the work's context costs no call", async () => {
  using leader = await startServer(answer);
  using collector = await startServer(answer);
  for (const send of Object.values(senders)) {
    const flush = () => send(`http://${collector.address}/v1/traces`, {});
    const outcome = await failOver(leader.address, async ({ address }, { headers }) => {
      // A full batch leaves at once, and any other from a timer.
      await Promise.all([flush(), new Promise((done) => setTimeout(() => done(flush())))]);
      await send(`http://${address}/guard`, headers);
    });
    assert.equal(outcome, atSuccessor);
  }
  assert.equal(collector.requests, 4);
});

test('a pool that another run has opened costs neither run a call', async (t) => {
  using leader = await startServer(({ url }, response) =>
    response.writeHead(url === '/421' ? 421 : 200).end(),
  );
  await fetch(`http://${leader.address}`); // or undici would install its own global dispatcher
  const { Pool } = await import('undici');
  const pool = new Pool(`http://${leader.address}`, { connections: 1 });
  t.after(() => pool.destroy());
  const send = async (path: string, method: string, headers: Headers) => {
    const { body, statusCode } = await pool.request({ path, method, headers });
    await body.dump();
    if (statusCode === 421) throw new NotLeaderError();
  };
  // The pool creates the queued requests in the context of the run that opened its connection.
  const others = elsewhere(() =>
    Promise.all(
      ['/', '/421', '/'].map((path) =>
        failOver(leader.address, (_leader, { headers }) => send(path, 'POST', headers)),
      ),
    ),
  );
  const expected = [undefined, atSuccessor, undefined];
  const opener = await failOver(leader.address, async (_leader, { headers }) => {
    await send('/', 'GET', headers);
    assert.deepEqual(await others(), expected);
    await send('/421', 'POST', headers);
  });
  assert.equal(opener, atSuccessor);
  assert.deepEqual(await others(), expected);
});

test('a pushed stream and a malformed message on a diagnostics channel end no process', async (t) => {
  using leader = await startServer(answer);
  const site = createHttp2Server().on('stream', (stream: ServerHttp2Stream) => {
    stream.pushStream({ ':path': '/style.css' }, (_, pushed) => pushed.on('error', String).end());
    stream.end('the page');
  });
  const session = connect(`http://127.0.0.1:${await listenOnLoopback(site)}`);
  t.after(() => (session.destroy(), site.close()));
  const page = await failOver(leader.address, () => {
    for (const name of observedChannels)
      for (const message of [undefined, {}, { request: {}, response: {}, stream: {} }])
        channel(name).publish(message);
    return text(session.request({ ':path': '/' }));
  });
  assert.equal(page, 'the page');
});
