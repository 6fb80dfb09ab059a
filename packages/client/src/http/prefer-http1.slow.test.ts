/** The protocol of `client.fetch` over TLS. Before Node 26, the default agent knows only HTTP/1.1. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { eventually, patienceMs } from '@herald/testbed';
import { createTestTier } from '../memory/index.ts';
import type { FetchDispatcher } from '../options/http-options.ts';
import { closedPort } from '../test-support/http-leaders.ts';
import { nodeMajor, serveTls, type TlsServer } from '../test-support/https-service.ts';

const knowsHttp2 = nodeMajor >= 26;
const globals = globalThis as Partial<Record<symbol, FetchDispatcher>>;
const defaultAgent = Symbol.for(`undici.globalDispatcher.${knowsHttp2 ? '2' : '1'}`);
new Headers(); // creates the default agent
const Agent = globals[defaultAgent]?.constructor as new (options: object) => FetchDispatcher;

/** The leader answers with the protocol and the body of each request. */
async function setUp(t: TestContext, kind: TlsServer, port?: number) {
  const ran: string[] = [];
  const leader = await serveTls(
    kind,
    (request, response) => {
      void text(request).then((body) => {
        ran.push(body);
        response.statusCode =
          request.url === '/strict' && request.httpVersion !== '2.0' ? 505 : 200;
        response.end(`${request.httpVersion} ${body}`);
      });
    },
    port,
  );
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address: leader.address });
  const client = tier.createClient({ timeoutMs: patienceMs, http: { scheme: 'https' } });
  t.after(() => client.close());
  t.after(() => leader[Symbol.dispose]());
  const post = async (body: string | ReadableStream, more = {}): Promise<string> =>
    (await client.fetch('/', { method: 'POST', body, ...more })).text();
  return { client, leader, post, ran };
}

for (const kind of ['both protocols', 'HTTP/1.1 without ALPN'] as const) {
  test(`P5.14: a leader with ${kind} gets HTTP/1.1, on connections that are reused`, async (t) => {
    const { client, leader, post, ran } = await setUp(t, kind);
    for (let count = 0; count < 20; count++) assert.equal(await post('a'), '1.1 a');
    assert.deepEqual([ran.length, client.stats().runs], [20, 20]);
    assert.ok(leader.connections <= 3, `${String(leader.connections)} connections`);
  });
}

for (const kind of ['HTTP/2', 'HTTP/2, ignoring the offer', 'HTTP/2, closing'] as const) {
  test(`P5.14: a leader with only ${kind} is reached wherever the standard fetch reaches it`, async (t) => {
    const { client, leader, post, ran } = await setUp(t, kind);
    if (!knowsHttp2) {
      const both = [fetch(`https://${leader.address}/`), client.fetch('/', { timeoutMs: 200 })];
      const reached = both.map((sent) =>
        sent.then(
          ({ ok }) => ok,
          () => false,
        ),
      );
      assert.deepEqual(await Promise.all(reached), [false, false]);
      return;
    }
    const answers = await Promise.all([post('a'), post(new Blob(['b']).stream()), post('c')]);
    assert.deepEqual(answers, ['2.0 a', '2.0 b', '2.0 c']);
    assert.equal(await post('d'), '2.0 d');
    assert.deepEqual([ran.toSorted().join(''), client.stats().runs], ['abcd', 4]);
    assert.equal(leader.connections, 2, 'only one call of a burst wastes a handshake');
  });
}

test('P5.14: a leader that accepts HTTP/1.1 but does not speak it fails only its first call', async (t) => {
  const { post, ran } = await setUp(t, 'HTTP/2, accepting the offer');
  await assert.rejects(post('a'), { code: 'UNREACHABLE', mayHaveRun: true });
  assert.equal(await post('b').catch(() => 'failed'), knowsHttp2 ? '2.0 b' : 'failed');
  assert.ok(!ran.includes('a'));
});

test('P5.14: after a 505, later calls get the usual offer', async (t) => {
  const { client, post } = await setUp(t, 'both protocols');
  assert.equal(await post('a'), '1.1 a');
  assert.equal((await client.fetch('/strict')).status, 505);
  await assert.rejects(client.fetch('/', { headers: { 'keep-alive': 'invalid' } }));
  assert.equal((await client.fetch('/strict')).status, knowsHttp2 ? 200 : 505);
});

test('P5.14: a leader that has answered keeps HTTP/1.1 after a lost connection', async (t) => {
  const { leader, post } = await setUp(t, 'both protocols');
  assert.equal(await post('a'), '1.1 a');
  const body = new ReadableStream({ pull: () => leader.reset() }, { highWaterMark: 0 });
  await assert.rejects(post(body), { code: 'UNREACHABLE' });
  assert.equal(await post('b', { idempotent: true }), '1.1 b');
});

test('P5.14: a server that follows another at its address is offered HTTP/1.1 again', async (t) => {
  const port = await closedPort();
  const former = await setUp(t, 'HTTP/1.1 without ALPN', port);
  assert.equal(await former.post('a'), '1.1 a');
  former.leader[Symbol.dispose]();
  await eventually('a refusal', () =>
    former.post('b', { timeoutMs: 100 }).then(
      () => false,
      (error: unknown) => String(error).includes('ECONNREFUSED'),
    ),
  );
  const next = await setUp(t, 'both protocols', port);
  assert.equal(await next.post('c'), '1.1 c');
});

test('P5.5: a POST that loses its connection is not sent again with the other offer', async () => {
  let runs = 0;
  using leader = await serveTls('both protocols', () => {
    runs++;
    leader.reset();
  });
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address: leader.address });
  await using client = tier.createClient({ timeoutMs: patienceMs, http: { scheme: 'https' } });
  await assert.rejects(client.fetch('/', { method: 'POST' }), { mayHaveRun: true });
  assert.deepEqual([runs, leader.connections], [1, 1]);
});

test("P5.14: a program's own agent keeps its protocol", async (t) => {
  const { post } = await setUp(t, 'both protocols');
  const usual = knowsHttp2 ? '2.0 a' : '1.1 a';
  assert.equal(await post('a', { dispatcher: new Agent({}) }), usual);
  const before = globals[defaultAgent];
  t.after(() => (globals[defaultAgent] = before));
  for (const [options, expected] of [
    [{ allowH2: true }, '2.0 a'],
    [{ connections: 1 }, usual],
    [{ keepAliveTimeout: 1_000 }, '1.1 a'],
  ] as const) {
    globals[defaultAgent] = new Agent(options);
    assert.equal(await post('a'), expected, JSON.stringify(options));
  }
});

/** Replaces the default agent until the test ends. */
function useAsDefault(t: TestContext, agent: FetchDispatcher): void {
  const before = globals[defaultAgent];
  t.after(() => (globals[defaultAgent] = before));
  globals[defaultAgent] = agent;
}

test('a default dispatcher that throws for the first request holds no later one', async (t) => {
  const { post } = await setUp(t, 'both protocols');
  const agent = new Agent({});
  useAsDefault(t, agent);
  assert.equal(await (await setUp(t, 'both protocols')).post('a'), '1.1 a');
  agent.dispatch = t.mock.fn(agent.dispatch.bind(agent), () => assert.fail('no token yet'), {
    times: 1,
  });
  await post('a').catch(() => undefined);
  assert.equal(await post('b'), '1.1 b');
});

test('an agent that closes during the first handshake finishes the calls that wait for it', async (t) => {
  const { client, leader, post } = await setUp(t, 'both protocols');
  const agent = new Agent({}) as FetchDispatcher & { close(): Promise<void> };
  useAsDefault(t, agent);
  await client.getLeader();
  const answers = Promise.all(['a', 'b', 'c'].map((body) => post(body)));
  while (leader.connections === 0) await setImmediate();
  await agent.close();
  assert.deepEqual(await answers, ['1.1 a', '1.1 b', '1.1 c']);
});

test('P5.14: a port that closes all connections while its server starts is offered HTTP/1.1 afterwards', async (t) => {
  const port = await closedPort();
  const forwarder = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  await once(forwarder, 'listening');
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address: `127.0.0.1:${String(port)}` });
  const failed = new AbortController();
  const hooks = {
    onAttempt: ({ what }: { what: string }) => {
      if (what === 'work') failed.abort();
    },
  };
  await using client = tier.createClient({
    timeoutMs: patienceMs,
    http: { scheme: 'https' },
    hooks,
  });
  await assert.rejects(client.fetch('/', { signal: failed.signal }));
  await once(forwarder.close(), 'close');
  assert.equal(await (await setUp(t, 'both protocols', port)).post('a'), '1.1 a');
});
