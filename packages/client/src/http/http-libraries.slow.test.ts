/** `withLeader` reads the errors that real HTTP libraries throw. */
import assert from 'node:assert/strict';
import type { RequestListener } from 'node:http';
import { test } from 'node:test';
import { HeraldClientError } from '../errors.ts';
import { atSuccessor, closedPort, failOver, startServer } from '../test-support/http-leaders.ts';
import { NotLeaderError, type HttpResponseHead } from '../call/work-failure.ts';

/** Sends a POST, follows redirects, and reads the whole answer. */
type Post = (url: string, signal: AbortSignal) => Promise<unknown>;

/** Untyped, because the libraries' declarations would slow down every build. */
const load = (name: string) => import(name) as Promise<Record<string, unknown>>;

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
const undici = await load('undici');

const libraries: Record<string, Post> = {
  fetch: postWith(fetch),
  'fetch of undici': postWith(undici['fetch']),
  'node-fetch 2': postWith((await load('node-fetch-2'))['default']),
  'node-fetch 3': postWith((await load('node-fetch'))['default']),
  axios: (url, signal) => axios(url, { method: 'POST', data: '100', proxy: false, signal }),
  got: (url, signal) => got(url, { method: 'POST', body: '100', signal }),
  'request of undici': async (url, signal) => {
    const options = { method: 'POST', body: '100', signal };
    const response = await (undici['request'] as Send)(url, options);
    const text = await (response as unknown as { body: Response }).body.text();
    NotLeaderError.throwIfRefused(response);
    return text;
  },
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
  if (name === 'request of undici') continue;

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

test('withLeader rethrows the error that axios or got throws for a 500', async () => {
  using leader = await startServer((_request, response) => response.writeHead(500).end());
  for (const send of [axios, got]) {
    const work = () => send(`http://${leader.address}/`, { method: 'POST' });
    assert.match(String(await failOver(leader.address, work, true)), /500/);
  }
});
