/** Calls to a leader whose host name does not resolve yet. The sockets are real, and the test answers the lookups. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import dns, { type LookupAddress, type LookupAllOptions } from 'node:dns';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { eventually, patienceMs } from '@herald/testbed';
import { createTestTier, VirtualClock } from '../memory/index.ts';
import { failureOf } from '../test-support/fixture.ts';
import { startServer } from '../test-support/http-leaders.ts';
import { isPlainAgent } from './plain-agent.ts';
import type { LeaderRequestInit } from './request.ts';

// Make Node create its default dispatcher first, or undici would install its own for all tests in this process.
new Headers();
const { Agent, Pool } = await import('undici');

type Found = (error: Error | null, addresses: LookupAddress[]) => void;

const limit = { timeout: patienceMs };
const timeoutMs = 5_000;

let scenes = 0;

/** Each test has its own host name, because a pool of an earlier test may still reconnect. */
async function setUp(t: TestContext, host = `leader-${scenes++}.test`) {
  const server = await startServer(({ socket, url }, response) => {
    if (url === '/close') response.setHeader('connection', 'close');
    if (url === '/crash') socket.destroy();
    else if (url !== '/hang') response.end();
  });
  const lookups: ((error?: Error) => void)[] = [];
  const probes: ((found: []) => void)[] = [];
  t.mock.method(dns.promises, 'lookup', (name: string) =>
    name === 'localhost' ? new Promise((resolve) => probes.push(resolve)) : Promise.resolve([]),
  );
  const { lookup: realLookup } = dns;
  t.mock.method(dns, 'lookup', (name: string, options: LookupAllOptions, found: Found) => {
    if (!name.endsWith('.test')) realLookup(name, options, found);
    else if (name === host)
      lookups.push((error) => found(error ?? null, [{ address: '127.0.0.1', family: 4 }]));
  });
  const agent = new Agent();
  const clock = new VirtualClock();
  const tier = createTestTier({ election: 'payments', clock });
  tier.elect({ address: `${host}:${server.port}` });
  const client = tier.createClient({ timeoutMs, http: { dispatcher: agent } });
  t.after(async () => {
    void agent.destroy();
    server[Symbol.dispose]();
    await client.close();
  });
  await client.withLeader(() => undefined);
  const post = (path = '/', init?: LeaderRequestInit) =>
    client.fetch(path, { method: 'POST', ...init });
  const postMany = (count: number, init?: LeaderRequestInit) =>
    void Promise.allSettled(Array.from({ length: count }, () => post('/hang', init)));
  const lookup = (index: number) => eventually(`lookup ${index}`, () => lookups[index]);
  const probe = (index: number) => eventually(`probe ${index}`, () => probes[index]);
  return { agent, clock, host, lookup, lookups, post, postMany, probe, server, tier };
}

test('calls to a dead host name start one lookup, and then run at the successor', async (t) => {
  const { clock, lookups, postMany, probe, server, tier } = await setUp(t);
  postMany(20);
  await probe(0);
  tier.elect({ address: server.address });
  await clock.advance(1_000);
  await eventually('all requests', () => server.requests === 20);
  assert.equal(lookups.length, 1);
});

test('a free thread or a failure lets one more request connect, and a connection lets all', async (t) => {
  const { lookup, lookups, postMany, probe } = await setUp(t);
  postMany(6);
  (await probe(0))([]);
  await probe(1);
  assert.equal(lookups.length, 2);
  (await lookup(1))(new Error('no such name'));
  await probe(2);
  assert.equal(lookups.length, 3);
  (await lookup(0))();
  await lookup(5);
});

test('an aborted call leaves the queue, and starts no lookup', limit, async (t) => {
  const { lookup, lookups, post, probe } = await setUp(t);
  const first = post();
  const answer = await lookup(0);
  const caller = new AbortController();
  const aborted = assert.rejects(post('/', { signal: caller.signal }));
  await probe(0);
  caller.abort();
  await aborted;
  answer();
  await first;
  assert.equal(lookups.length, 1);
});

test('an open connection is still used while a lookup hangs', limit, async (t) => {
  const { lookup, post, postMany } = await setUp(t);
  const first = post();
  (await lookup(0))();
  await first;
  // The connection is not free yet, so this request opens another one.
  postMany(1);
  await lookup(1);
  assert.equal((await post()).status, 200);
});

/** undici and the queue need two turns of the event loop after a response has ended. */
async function untilFree(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await setImmediate();
}

for (const isWrapped of [false, true]) {
  const title = `an idle connection${isWrapped ? ' of a wrapped dispatcher' : ''} is used while the lookup for a closed one hangs`;
  test(title, limit, async (t) => {
    const { agent, lookup, post, postMany, probe } = await setUp(t);
    const init = isWrapped ? { dispatcher: { dispatch: agent.dispatch.bind(agent) } } : {};
    const warm = Promise.all([post('/close', init), post('/', init), once(agent, 'disconnect')]);
    if (!isWrapped) (await probe(0))([]);
    for (const answer of [await lookup(0), await lookup(1)]) answer();
    await warm;
    await untilFree();
    postMany(1, init);
    await lookup(2);
    assert.equal((await post('/', init)).status, 200);
  });
}

test('a connection that plain fetch has opened is used while a lookup hangs', limit, async (t) => {
  const { agent, host, lookup, post, postMany, server } = await setUp(t);
  const plain = () => fetch(`http://${host}:${server.port}/`, { dispatcher: agent } as never);
  const warm = Promise.all([plain(), plain()]);
  for (const answer of [await lookup(0), await lookup(1)]) answer();
  await warm;
  await untilFree();
  await Promise.all([post('/close'), once(agent, 'disconnect')]);
  await untilFree();
  postMany(1);
  await lookup(2);
  assert.equal((await post()).status, 200);
});

test('a dispatcher that is composed for one call leaves no listener on its agent', async (t) => {
  const { agent, lookup, postMany } = await setUp(t);
  postMany(1, {
    dispatcher: agent.compose((next) => (options, handler) => next(options, handler)),
  });
  await lookup(0);
  assert.equal(agent.listenerCount('connect'), 0);
});

for (const path of ['/hang', '/crash']) {
  test(`requests wait for each other once the only connection has met ${path}`, async (t) => {
    const { agent, lookup, lookups, post, postMany, probe, server } = await setUp(t);
    const closed = path === '/crash' && once(agent, 'disconnect');
    post(path).catch(() => undefined);
    (await lookup(0))();
    await Promise.all([closed, eventually('the request', () => server.requests === 1)]);
    postMany(5);
    await probe(0);
    assert.equal(lookups.length, 2);
  });
}

test('requests do not wait for those of another agent', async (t) => {
  const { lookup, postMany } = await setUp(t);
  postMany(1);
  await lookup(0);
  postMany(1, { dispatcher: new Agent() });
  await lookup(1);
});

test('requests to an IP address never wait', async (t) => {
  const { agent, post } = await setUp(t, '127.0.0.1');
  await Promise.all([post(), post(), post()]);
  assert.equal(agent.listenerCount('connect'), 0, 'the agent has no queue');
});

test('an agent that closes finishes the requests that waited', limit, async (t) => {
  const { agent, lookup, post, probe } = await setUp(t);
  const calls = Promise.all([post(), post(), post()]);
  await probe(0);
  const closed = agent.close();
  for (const index of [0, 1, 2]) (await lookup(index))();
  await closed;
  assert.deepEqual(
    (await calls).map(({ status }) => status),
    [200, 200, 200],
  );
});

test("a request that waited is dispatched in its caller's context", async (t) => {
  const { lookup, postMany, probe } = await setUp(t);
  const caller = new AsyncLocalStorage<string>();
  const seen: unknown[] = [];
  const record = () => seen.push(caller.getStore());
  subscribe('undici:request:create', record);
  t.after(() => unsubscribe('undici:request:create', record));
  for (const name of ['a', 'b', 'c']) caller.run(name, () => postMany(1));
  await probe(0);
  (await lookup(0))();
  await lookup(2);
  assert.deepEqual(seen, ['a', 'b', 'c']);
});

for (const [what, optionsWith] of Object.entries({
  'its own lookup': (hang: () => void) => ({ connect: { lookup: hang } }),
  'its own connector': (hang: () => void) => ({ connect: hang }),
  'its own factory': (hang: () => void) => ({
    factory: (origin: string | URL) => new Pool(origin, { connect: hang }),
  }),
})) {
  test(`requests through an agent with ${what} do not wait for Node's threads`, async (t) => {
    const { postMany } = await setUp(t);
    const hang = t.mock.fn();
    postMany(3, { dispatcher: new Agent(optionsWith(hang)) });
    await eventually('three connections', () => hang.mock.callCount() === 3);
  });
}

test("Node's default dispatcher and an agent with its own CA are plain agents", () => {
  // From Node 26 on, the first key holds a wrapper for older copies of undici.
  const at = (key: number) =>
    Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${key}`)) as object | undefined;
  assert.ok(isPlainAgent(at(2) ?? at(1) ?? {}));
  assert.ok(isPlainAgent(new Agent({ connect: { ca: 'pem' }, keepAliveTimeout: 1_000 })));
  assert.ok(!isPlainAgent(new Agent({ connect: { socketPath: 'proxy.sock' } })));
});

/** Replaces the global `fetch`, as libraries for timeouts and retries do. */
function wrapFetch(
  t: TestContext,
  wrapper: (send: (changes?: object, url?: string) => Promise<Response>) => Promise<Response>,
): void {
  const original = fetch;
  t.mock.method(globalThis, 'fetch', (given: string, init: RequestInit) =>
    wrapper((changes, url = given) => original(url, { ...init, ...changes })),
  );
}

for (const dropsSignal of [false, true]) {
  const title = `P5.5: a connection that completes after the deadline sends nothing${dropsSignal ? ', even if a wrapper of fetch drops the signal' : ''}`;
  test(title, limit, async (t) => {
    const { agent, clock, lookup, lookups, post, probe, server } = await setUp(t);
    if (dropsSignal) wrapFetch(t, (send) => send({ signal: null }));
    const failures = Promise.all([failureOf(post()), failureOf(post())]);
    await probe(0);
    await clock.advance(timeoutMs);
    for (const { code, mayHaveRun, message } of await failures) {
      assert.deepEqual([code, mayHaveRun], ['DEADLINE_EXCEEDED', false]);
      assert.match(message, /it was not sent/);
    }
    (await lookup(0))();
    // A dispatcher closes when all its requests have ended.
    const closed = agent.close().then(() => true);
    await eventually('the end of all requests', () => {
      for (const answer of lookups.splice(1)) answer();
      return Promise.race([closed, setImmediate(false)]);
    });
    assert.equal(server.requests, 0);
  });
}

type Scene = Awaited<ReturnType<typeof setUp>>;

/** Each scene brings a POST to the state in which its deadline passes. */
const possibleRuns: Record<
  string,
  (scene: Scene, t: TestContext) => [Promise<Response>, Promise<unknown>]
> = {
  'was sent without its signal': ({ lookup, post, server }, t) => {
    wrapFetch(t, (send) => send({ signal: null }));
    void lookup(0).then((answer) => answer());
    return [post('/hang'), eventually('the request', () => server.requests === 1)];
  },
  'is with a dispatcher that may not report its connections': ({ post }, t) => {
    const dispatch = t.mock.fn(() => true);
    const dispatched = eventually('the request', () => dispatch.mock.callCount() === 1);
    return [post('/', { dispatcher: { dispatch } }), dispatched];
  },
  'is with a subclass of Agent that sends in its own way': ({ post }, t) => {
    const dispatch = t.mock.fn(() => true);
    class OwnAgent extends Agent {}
    OwnAgent.prototype.dispatch = dispatch;
    const dispatched = eventually('the request', () => dispatch.mock.callCount() === 1);
    return [post('/', { dispatcher: new OwnAgent() }), dispatched];
  },
  "is with a dispatcher from an agent's own factory": ({ post }, t) => {
    const dispatch = t.mock.fn(() => true);
    const factory = (origin: string | URL) => Object.assign(new Pool(origin), { dispatch });
    const dispatched = eventually('the request', () => dispatch.mock.callCount() === 1);
    return [post('/', { dispatcher: new Agent({ factory }) }), dispatched];
  },
  'is with an interceptor': ({ agent, lookup, post }) => {
    const dispatcher = agent.compose((next) => (options, handler) => next(options, handler));
    return [post('/', { dispatcher }), lookup(0)];
  },
  'is with a fetch that ignores dispatchers': ({ post, server }, t) => {
    wrapFetch(t, (send) => send({ dispatcher: undefined }, `http://${server.address}/hang`));
    return [post(), eventually('the request', () => server.requests === 1)];
  },
  'a wrapper of fetch has sent another way after a failure': ({ lookup, post, server }, t) => {
    const url = `http://${server.address}/hang`;
    wrapFetch(t, (send) => send().catch(() => send({ dispatcher: undefined }, url)));
    void lookup(0).then((answer) => answer(new Error('no such name')));
    return [post(), eventually('the request', () => server.requests === 1)];
  },
  'a wrapper of fetch is repeating': ({ lookup, post }, t) => {
    wrapFetch(t, (send) => send().catch(() => send({ signal: null })));
    void lookup(0).then((answer) => answer());
    return [post('/crash'), lookup(1)];
  },
  'a wrapper of fetch has failed to repeat': ({ lookup, post }, t) => {
    wrapFetch(t, (send) => send().catch(() => send()));
    void lookup(0).then((answer) => answer());
    const failed = lookup(1).then((answer) => answer(new Error('no such name')));
    return [post('/crash'), failed.then(() => setImmediate())];
  },
};

for (const [state, start] of Object.entries(possibleRuns)) {
  test(`P5.5: a POST that ${state} may have run`, async (t) => {
    const scene = await setUp(t);
    const [call, ready] = start(scene, t);
    const failure = failureOf(call);
    await ready;
    await scene.clock.advance(timeoutMs);
    const { mayHaveRun, message } = await failure;
    assert.equal(mayHaveRun, true);
    assert.doesNotMatch(message, /not sent/);
  });
}
