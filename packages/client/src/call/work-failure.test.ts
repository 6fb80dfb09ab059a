import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { listenOnLoopback } from '@herald/testbed';
import {
  firstOf,
  NotLeaderError,
  readSocketFailure,
  type HttpResponseHead,
} from './work-failure.ts';

const at = '127.0.0.1:80';

async function thrownBy(work: () => Promise<unknown>): Promise<unknown> {
  try {
    await work();
  } catch (error) {
    return error;
  }
  throw new Error('it was expected to fail');
}

/** A closed loopback port. */
async function freePort(): Promise<number> {
  const server = createServer();
  const port = await listenOnLoopback(server);
  await new Promise((resolve) => server.close(resolve));
  return port;
}

test('a fetch to a closed port counts as not sent', async () => {
  const port = await freePort();
  const error = await thrownBy(() => fetch(`http://127.0.0.1:${String(port)}/`));
  const peers = [{ host: '127.0.0.1', port }];
  assert.deepEqual(readSocketFailure(error, at), { kind: 'not-sent', peers });
});

test('a fetch whose connection closes mid-request is classified as lost', async () => {
  const server = createServer((socket) => {
    socket.once('data', () => socket.destroy());
  });
  const port = await listenOnLoopback(server);
  const error = await thrownBy(() => fetch(`http://127.0.0.1:${String(port)}/`));
  server.close();
  assert.deepEqual(readSocketFailure(error, at), { kind: 'lost', retryAfterMs: 0 });
});

test('an aborted fetch counts as cancelled', async () => {
  const error = await thrownBy(() => fetch('http://127.0.0.1:9/', { signal: AbortSignal.abort() }));
  assert.deepEqual(readSocketFailure(error, at), { kind: 'cancelled' });
});

test('an AggregateError counts as not sent only if all its errors are connect errors', () => {
  const refused = Object.assign(new Error('no'), { code: 'ECONNREFUSED', syscall: 'connect' });
  const other = new Error('something else');
  const allRefused = new AggregateError([refused, refused]);
  assert.deepEqual(readSocketFailure(allRefused, at), { kind: 'not-sent', peers: [] });
  assert.equal(readSocketFailure(new AggregateError([refused, other]), at), undefined);
  assert.equal(readSocketFailure(new AggregateError([]), at), undefined);
});

test('readSocketFailure finds a NotLeaderError in the cause chain and ignores unrelated errors', () => {
  const refusal = new NotLeaderError('no', { epoch: 9n, retryAfterMs: 5 });
  const wrapped = new Error('outer', { cause: new Error('inner', { cause: refusal }) });
  const expected = {
    kind: 'not-leader',
    election: undefined,
    known: undefined,
    epoch: 9n,
    retryAfterMs: 5,
  };
  assert.deepEqual(readSocketFailure(wrapped, at), expected);
  const circular = new Error('a');
  circular.cause = circular;
  for (const own of [circular, new Error('x'), undefined, null, 'text', 7, {}]) {
    assert.equal(readSocketFailure(own, at), undefined);
  }
});

test('firstOf returns the result of the first reader that recognises the error', () => {
  const reader = firstOf(
    (thrown) => (thrown === 421 ? { kind: 'not-sent' } : undefined),
    readSocketFailure,
  );
  assert.deepEqual(reader(421, at), { kind: 'not-sent' });
  assert.equal(reader(500, at), undefined);
  assert.equal(reader(new NotLeaderError(), at)?.kind, 'not-leader');
});

test('throwIfRefused throws only if the response is a 421 or an error with valid NOT_LEADER headers', () => {
  const mark = { 'herald-reason': 'NOT_LEADER' };
  const headers = { ...mark, 'herald-epoch': '17', 'herald-retry-after-ms': '100' };
  const wanted = { name: 'NotLeaderError', epoch: 17n, retryAfterMs: 100 };
  const check = (response: HttpResponseHead) => () => NotLeaderError.throwIfRefused(response);
  assert.throws(check(new Response('', { status: 425, headers })), wanted);
  assert.throws(check({ statusCode: 503, headers }), wanted);
  assert.throws(check(new Response('', { status: 421 })), NotLeaderError);
  assert.doesNotThrow(check(new Response('', { status: 425 })));
  assert.doesNotThrow(check({ status: 200, headers }));
  assert.doesNotThrow(check({ status: 425, headers: { ...mark, 'herald-epoch': 'soon' } }));
});

test("P5.3: the guard's answer for an unknown outcome counts as a lost connection, also within a library's error", () => {
  const response = { status: 500, headers: { 'herald-outcome': 'unknown' } };
  const isLost = (error: unknown): boolean => readSocketFailure(error, at)?.kind === 'lost';
  assert.throws(() => NotLeaderError.throwIfRefused(response), isLost);
  assert.ok(isLost(Object.assign(new Error('status 500'), { response })));
  assert.doesNotThrow(() => NotLeaderError.throwIfRefused({ status: 500, headers: {} }));
  assert.doesNotThrow(() => NotLeaderError.throwIfRefused({ ...response, status: 200 }));
});

test("undici's UND_ERR_INFO counts as a lost connection only if the server ended the stream", () => {
  for (const [message, kind] of [
    ['HTTP/2: "GOAWAY" frame received with code 0', 'lost'],
    ['HTTP/2: stream half-closed (remote)', 'lost'],
    ['HTTP/2: Extended CONNECT protocol not supported by server', undefined],
    ['HTTP/1 Connection specific headers are forbidden: "te"', undefined],
  ] as const) {
    const error = Object.assign(new Error(message), { code: 'UND_ERR_INFO' });
    assert.equal(readSocketFailure(error, at)?.kind, kind, message);
  }
});
