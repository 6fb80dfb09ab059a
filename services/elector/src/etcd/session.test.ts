/** Which endpoints a session dials, and how long it lets calls take. Its clock stands still unless a test moves it. */
import assert from 'node:assert/strict';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer, type Server, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { eventually, listenOnLoopback } from '@herald/testbed';
import { processClock } from '../time/clock.ts';
import type { EtcdChannel } from './channel.ts';
import { openGrpcChannel } from './grpc-channel.ts';
import { EtcdSession, type Subject } from './session.ts';

const endpoints = ['http://a:1', 'http://b:1', 'http://c:1'];
const answer = { header: { cluster_id: '1', revision: '1', raft_term: '1' } };
const refused = new Error('14 UNAVAILABLE: connect ECONNREFUSED');
const repeatable = { isRepeatable: true };

function start() {
  const time = { nowMs: 0 };
  const session = new EtcdSession({
    endpoints,
    ttlMs: 30_000,
    random: () => 0,
    clock: Object.assign(Object.create(processClock) as typeof processClock, {
      nowMs: () => time.nowMs,
      after: () => () => undefined,
    }),
    openChannel: () => ({ close: () => undefined }) as EtcdChannel,
  });
  /** Makes a hedged call, and returns the endpoints that it was sent to. */
  const ask = async (error?: Error): Promise<string[]> => {
    const asked: string[] = [];
    const perform = ({ endpoint }: { endpoint: string }) => {
      asked.push(endpoint);
      return error ? Promise.reject(error) : Promise.resolve(answer);
    };
    await session.call('asking', perform, repeatable).catch(() => undefined);
    return asked.toSorted();
  };
  const breakWatch = () => session.failed(session.connect(), refused, 'watching', time.nowMs);
  return { session, time, ask, breakWatch, [Symbol.dispose]: () => session[Symbol.dispose]() };
}

test('P15.2: after a watch breaks, only the next call is sent to all endpoints at once', async () => {
  using f = start();
  assert.equal((await f.ask()).length, 1);
  f.breakWatch();
  assert.deepEqual(await f.ask(), endpoints);
  assert.equal((await f.ask()).length, 1);
});

test('P15.3: while all endpoints are unreachable, a broken watch causes no extra connection attempts', async () => {
  using f = start();
  assert.deepEqual(await f.ask(refused), endpoints);
  f.breakWatch();
  assert.equal((await f.ask(refused)).length, 1);
});

test('P15.2: a fast lease renewal does not lower the adaptive timeout of reads', async () => {
  using f = start();
  const call = (subject: Subject, tookMs: number) =>
    f.session.call(
      'calling',
      () => {
        f.time.nowMs += tookMs;
        return Promise.resolve(answer);
      },
      { subject },
    );
  await call('data', 3_000);
  await call('lease', 1);
  assert.equal(f.session.callTimeoutMs, 9_000);
});

test('P15.2: a fast read does not reset the increased timeout of lease calls', async () => {
  using f = start();
  const limitsMs: number[] = [];
  const revoke = (_: unknown, untilMs: number) => {
    limitsMs.push(untilMs - f.time.nowMs);
    return Promise.reject(new Error('4 DEADLINE_EXCEEDED: Deadline exceeded'));
  };
  for (let count = 0; count < 2; count++) {
    await assert.rejects(f.session.call('revoking', revoke, { subject: 'lease' }));
    await f.ask();
  }
  assert.deepEqual(limitsMs, [2_000, 4_000]);
});

test('P15.2: a hedged lease renewal does not switch the session to the faster connection', async () => {
  using f = start();
  f.breakWatch();
  const current = f.session.connect();
  await f.session.call(
    'renewing',
    (connection) =>
      connection === current ? new Promise<never>(() => undefined) : Promise.resolve(answer),
    { ...repeatable, subject: 'lease' },
  );
  assert.equal(f.session.connect(), current);
});

/** A session with a password, whose calls time out at `server`. Its sign-ins succeed without reaching that server. */
async function startWithPassword(t: TestContext, server: Server) {
  server.on('connection', (socket: Socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  const ttlMs = 100;
  const seen = { nowMs: 0, signIns: 0 };
  const session = new EtcdSession({
    endpoints: [`http://127.0.0.1:${await listenOnLoopback(server)}`],
    ttlMs,
    callTimeoutMs: 30,
    random: () => 0,
    access: { user: () => ({ username: 'herald', password: 'secret' }) },
    clock: Object.assign(Object.create(processClock) as typeof processClock, {
      nowMs: () => seen.nowMs,
    }),
    openChannel: (...options) => {
      const channel = openGrpcChannel(...options);
      const call: EtcdChannel['call'] = (method, ...rest) =>
        method === 'authenticate'
          ? Promise.resolve({ token: `token ${++seen.signIns}` } as never)
          : channel.call(method, ...rest);
      return { call, close: () => channel.close() } as EtcdChannel;
    },
  });
  t.after(() => session[Symbol.dispose]());
  const timeOutAfterTwoLeases = async (): Promise<void> => {
    seen.nowMs += 2 * ttlMs;
    const asking = session.call('asking', (each, untilMs) => each.call('status', {}, untilMs));
    await assert.rejects(asking, { code: 'ETCD_TIMEOUT' });
  };
  return { seen, timeOutAfterTwoLeases };
}

test('P15.9: an etcd that completes no connection gets no further sign-in', async (t) => {
  const { seen, timeOutAfterTwoLeases } = await startWithPassword(t, createServer());
  for (let count = 0; count < 4; count++) await timeOutAfterTwoLeases();
  assert.equal(seen.signIns, 1);
});

test('P15.9: an etcd that accepts calls and answers none gets another sign-in', async (t) => {
  const server = createHttp2Server().on('stream', (stream) => stream.on('error', () => undefined));
  const { seen, timeOutAfterTwoLeases } = await startWithPassword(t, server);
  await eventually('another sign-in', async () => {
    await timeOutAfterTwoLeases();
    return seen.signIns > 1;
  });
});
