/** Each way in which `client.fetch` can fail before the headers, on real sockets. */
import assert from 'node:assert/strict';
import { createServer, type RequestListener } from 'node:http';
import { test } from 'node:test';
import { listenOnLoopback, patienceMs } from '@herald/testbed';
import { createTestTier } from '../memory/test-tier.ts';
import { closedPort, startServer } from '../test-support/http-leaders.ts';
import type { LeaderFetch } from './request.ts';

// Make Node create its default dispatcher before undici is imported. Otherwise undici would install its own for all
// tests in this process.
new Headers();
const { Agent, ProxyAgent } = await import('undici-8');

type Failure = Error & { readonly code?: string };

/** Sends a POST and returns its error. If the leader is unreachable, the client is closed to stop the retries. */
async function failureAt(
  address: string,
  init: Parameters<LeaderFetch>[1] = {},
  url = '/',
): Promise<Failure> {
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address });
  await using client = tier.createClient({
    timeoutMs: patienceMs,
    hooks: {
      onAttempt: ({ outcome }) => {
        if (outcome === 'unreachable') void client.close();
      },
    },
  });
  const error = await client.fetch(url, { method: 'POST', ...init }).then(
    () => assert.fail('the call succeeded'),
    (thrown: unknown) => thrown as Failure,
  );
  assert.ok(error.message.includes(address), error.message);
  assert.equal(typeof error.code, 'string');
  return error;
}

test('the error mentions an HTTP proxy that refused the tunnel', async (t) => {
  const proxy = createServer().on('connect', (_request, socket) => {
    socket.on('error', () => undefined).end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  const dispatcher = new ProxyAgent({
    uri: `http://127.0.0.1:${await listenOnLoopback(proxy)}`,
    proxyTunnel: true,
  });
  t.after(() => proxy.close());
  t.after(() => dispatcher.destroy());
  const { message } = await failureAt(`127.0.0.1:${await closedPort()}`, { dispatcher });
  assert.match(message, /Proxy response \(403\)/);
});

test('if all IP addresses of a host fail, the error lists each of them', async () => {
  const both = [
    { address: '127.0.0.1', family: 4 },
    { address: '::1', family: 6 },
  ];
  const dispatcher = new Agent({
    connect: { lookup: (_host, _options, found) => found(null, both) },
  });
  const { message } = await failureAt(`localhost:${await closedPort()}`, { dispatcher });
  assert.match(message, /connect E\w+ 127\.0\.0\.1:\d+, connect E\w+ ::1/);
});

test('a port that the Fetch Standard blocks causes the usual TypeError "fetch failed"', async () => {
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address: '127.0.0.1:6000' });
  await using client = tier.createClient({ timeoutMs: patienceMs });
  await assert.rejects(client.fetch('/', { method: 'POST' }), {
    name: 'TypeError',
    message: 'fetch failed',
    code: 'REJECTED',
  });
});

test('errors from a mocked fetch or from invalid arguments are passed on unchanged', async (t) => {
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address: `127.0.0.1:${await closedPort()}` });
  await using client = tier.createClient({ timeoutMs: patienceMs });
  const isUnchanged = ({ code, message }: Failure): boolean =>
    code === undefined && message === 'fetch failed';
  await assert.rejects(client.fetch('/', { headers: { expect: '100-continue' } }), isUnchanged);
  const cause = new Error('reset');
  t.mock.method(globalThis, 'fetch', () =>
    Promise.reject(new TypeError('fetch failed', { cause })),
  );
  await assert.rejects(client.fetch('/'), isUnchanged);
});

test('the error mentions a failed TLS handshake', async () => {
  using server = await startServer(() => undefined);
  assert.match((await failureAt(server.address, {}, 'https://payments/')).message, /SSL/);
});

const redirectTo =
  (location: string): RequestListener =>
  (_request, response) =>
    response.writeHead(303, { location }).end();

const answers: readonly (readonly [string, RequestListener, RegExp])[] = [
  ['a closed connection', ({ socket }) => socket.end(), /^HeraldClientError: .*other side closed/],
  ['an answer that is not HTTP', ({ socket }) => socket.end('hello\r\n'), /HTTP\//],
  [
    'a demand to sign in to a proxy',
    (_request, response) => response.writeHead(407).end(),
    /was 407/,
  ],
  ['a redirect to another scheme', redirectTo('mailto:a'), /^TypeError: .*no HTTP URL/],
  ['a redirect to a blocked port', redirectTo('http://127.0.0.1:6000'), /bad port/],
];

for (const [what, answer, cause] of answers) {
  test(`the error message reports ${what}`, async () => {
    using server = await startServer(answer);
    assert.match(String(await failureAt(server.address)), cause);
  });
}

test('if a call ends while connecting, its error reports that no connection was made', async () => {
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address: '127.0.0.1:8080' });
  await using client = tier.createClient({ timeoutMs: patienceMs });
  const dispatcher = { dispatch: () => Boolean(setImmediate(() => void client.close())) };
  await assert.rejects(
    client.fetch('/', { dispatcher }),
    /127\.0\.0\.1:8080 failed: no connection/,
  );
});
