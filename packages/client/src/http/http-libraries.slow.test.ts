/** `withLeader` reads the errors that real HTTP libraries throw. */
import assert from 'node:assert/strict';
import type { RequestListener } from 'node:http';
import { constants, type ServerHttp2Stream } from 'node:http2';
import { test } from 'node:test';
import { HeraldClientError } from '../errors.ts';
import { atSuccessor, closedPort, failOver, startServer } from '../test-support/http-leaders.ts';
import { pem, serveTls } from '../test-support/https-service.ts';
import { NotLeaderError, type HttpResponseHead } from '../call/work-failure.ts';

/** Sends a POST, follows redirects, and reads the whole answer. */
type Post = (url: string, signal: AbortSignal) => Promise<unknown>;

type Library = Record<string, unknown>;

/** Untyped, because the libraries' declarations would slow down every build. */
const load = (name: string) => import(name) as Promise<Library>;

const postWith =
  (send: unknown): Post =>
  async (url, signal) => {
    const response = await (send as typeof fetch)(url, { method: 'POST', body: '100', signal });
    NotLeaderError.throwIfRefused(response);
    return response.text();
  };

type Send = (url: string, options: object) => Promise<HttpResponseHead>;
const axios = (await load('axios'))['default'] as Send;
const got = (await load('got'))['default'] as Send;
const undici7 = await load('undici');
const undici = await load('undici-8');

const withAxios =
  (more = {}): Post =>
  (url, signal) =>
    axios(url, { method: 'POST', data: '100', proxy: false, signal, ...more });

const withGot =
  (send: unknown, more = {}): Post =>
  (url, signal) =>
    (send as Send)(url, { method: 'POST', body: '100', signal, ...more });

const withRequest =
  ({ Agent, request }: Library): Post =>
  async (url, signal) => {
    const dispatcher = new (Agent as new (options: object) => unknown)({ allowH2: true });
    const options = { method: 'POST', body: '100', signal, dispatcher };
    const response = await (request as Send)(url, options);
    const text = await (response as unknown as { body: Response }).body.text();
    NotLeaderError.throwIfRefused(response);
    return text;
  };

const libraries: Record<string, Post> = {
  fetch: postWith(fetch),
  'fetch of undici 7': postWith(undici7['fetch']),
  'node-fetch 2': postWith((await load('node-fetch-2'))['default']),
  'node-fetch 3': postWith((await load('node-fetch'))['default']),
  axios: withAxios(),
  got: withGot(got),
  'request of undici 7': withRequest(undici7),
  'fetch of undici 8': postWith(undici['fetch']),
  'request of undici 8': withRequest(undici),
};

const gotOverHttp2 = { http2: true, https: { certificateAuthority: pem } };

const overHttp2: Record<string, Post> = {
  axios: withAxios({ httpVersion: 2 }),
  fetch: postWith(fetch),
  got: withGot(got, gotOverHttp2),
  'request of undici 7': withRequest(undici7),
  'request of undici 8': withRequest(undici),
};

const refuse =
  (election: string): RequestListener =>
  (_request, response) => {
    response.writeHead(503, { 'herald-reason': 'NOT_LEADER', 'herald-election': election }).end();
  };

const redirectTo =
  (address: string): RequestListener =>
  (_request, response) => {
    response.writeHead(303, { location: `http://${address}/receipt` }).end();
  };

const breaks: Record<string, RequestListener> = {
  'before its answer': (request) => request.socket.resetAndDestroy(),
  'within its answer': (request, response) => {
    request.resume();
    response.writeHead(200, { 'content-length': 100 }).write('part', () => request.socket.end());
  },
  'within a chunked answer': (request, response) => {
    request.resume();
    response.write('part', () => request.socket.end());
  },
};

function assertMayHaveRun(outcome: unknown, code: string, what = ''): void {
  assert.ok(outcome instanceof HeraldClientError, `${what}: ${String(outcome)}`);
  assert.deepEqual([outcome.code, outcome.mayHaveRun], [code, true], what);
}

for (const [name, post] of Object.entries(libraries)) {
  const postAt = (address: string, idempotent = false): Promise<unknown> =>
    failOver(address, (_leader, { signal }) => post(`http://${address}/`, signal), idempotent);

  test(`P5.3: ${name}: a POST that the leader refused is retried at the successor`, async () => {
    const port = String(await closedPort());
    for (const host of ['127.0.0.1', 'localhost', '[::1]'])
      assert.equal(await postAt(`${host}:${port}`), atSuccessor, host);
    using former = await startServer(refuse('payments'));
    assert.equal(await postAt(former.address), atSuccessor);
  });

  test(`P5.3: ${name}: work is not retried after a refusal from another server or election`, async () => {
    using leader = await startServer((_request, response) => response.end());
    using ledger = await startServer(refuse('ledger'));
    const payThenCall = (address: string) =>
      failOver(`localhost:${String(leader.port)}`, async (_leader, { signal }) => {
        await post(`http://${leader.address}/`, signal);
        return post(`http://${address}/`, signal);
      });
    for (const other of [
      `127.0.0.2:${String(leader.port)}`,
      `localhost:${String(await closedPort())}`,
    ])
      assertMayHaveRun(await payThenCall(other), 'UNREACHABLE', other);
    const own = await payThenCall(ledger.address);
    assert.ok(own instanceof Error && !(own instanceof HeraldClientError), String(own));
    assert.equal(leader.requests, 3);
  });

  test(`P5.3: ${name}: only idempotent work is retried after a lost connection`, async () => {
    for (const [when, answer] of Object.entries(breaks)) {
      // In this case the library throws nothing, and waits until its signal aborts.
      if (name === 'node-fetch 2' && when === 'within its answer') continue;
      using leader = await startServer(answer);
      assertMayHaveRun(await postAt(leader.address), 'UNREACHABLE', when);
      assert.equal(await postAt(leader.address, true), atSuccessor, when);
    }
  });

  test(`${name}: idempotent work is retried at the successor if the leader hangs`, async () => {
    let onRequest = (): void => undefined;
    using leader = await startServer(() => onRequest());
    const outcome = await failOver(
      leader.address,
      ({ address }, { signal }, replace) => {
        onRequest = replace;
        return post(`http://${address}/`, signal);
      },
      true,
    );
    assert.equal(outcome, atSuccessor);
  });

  // This library follows no redirects.
  if (name.startsWith('request of undici')) continue;

  test(`P5.3: ${name}: a POST that is refused after a redirect fails with mayHaveRun`, async () => {
    using standby = await startServer(refuse('payments'));
    for (const target of [standby.address, `127.0.0.1:${String(await closedPort())}`]) {
      using leader = await startServer(redirectTo(target));
      assertMayHaveRun(await postAt(leader.address), 'UNREACHABLE', target);
    }
    using leader = await startServer((request, response) => {
      const answer = request.url === '/' ? redirectTo(leader.address) : refuse('payments');
      answer(request, response);
    });
    assertMayHaveRun(await postAt(leader.address), 'UNREACHABLE', 'to the leader itself');
  });
}

const resets: Record<string, (stream: ServerHttp2Stream) => void> = {
  'without an error': (stream) => stream.destroy(),
  INTERNAL_ERROR: (stream) => stream.destroy(new Error('dropped')),
  CANCEL: (stream) => stream.close(constants.NGHTTP2_CANCEL),
  'with its session': (stream) => stream.session?.destroy(),
  'after a part of its answer': (stream) => {
    stream.respond();
    stream.write('part', () => stream.destroy(new Error('dropped')));
  },
};

for (const [name, post] of Object.entries(overHttp2)) {
  test(`P5.3: ${name}: only idempotent work is retried after a reset of HTTP/2`, async () => {
    for (const [how, reset] of Object.entries(resets)) {
      // In these cases axios throws nothing, and waits until its signal aborts.
      if (name === 'axios' && !/INTERNAL_ERROR|part/.test(how)) continue;
      using leader = await serveTls('HTTP/2', ({ stream }) =>
        reset(stream.on('error', () => undefined)),
      );
      const postAt = (idempotent: boolean): Promise<unknown> =>
        failOver(
          leader.address,
          (_leader, { signal }) => post(`https://${leader.address}/`, signal),
          idempotent,
        );
      assertMayHaveRun(await postAt(false), 'UNREACHABLE', how);
      assert.equal(await postAt(true), atSuccessor, how);
    }
  });
}

test('withLeader rethrows the error that axios or got throws for a 500', async () => {
  using leader = await startServer((_request, response) => response.writeHead(500).end());
  for (const send of [axios, got]) {
    const work = () => send(`http://${leader.address}/`, { method: 'POST' });
    assert.match(String(await failOver(leader.address, work, true)), /500/);
  }
});
