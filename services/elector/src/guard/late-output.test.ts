/**
 * Runs each way to write and to wait against a stream that the guard has cut, and against plain Node whose peer has
 * gone.
 *
 * What a handler sees after the cut (P12.9):
 *
 *   it waits for              for a goodbye or a bare `end()`   after other data was dropped
 *   the callback of `write`   an error                          an error
 *   the callback of `end`     success                           an error
 *   `drain`                   comes, unless `end` was called    never comes
 *   `finish`                  comes                             never comes
 *
 * Every write between the signal and the cut is a goodbye. So is one after the cut, if it comes in the turn in which
 * the signal aborted, or right after a goodbye was awaited. Its `drain` reaches only listeners that were added after
 * the write, so a pipe can miss it.
 *
 * The guard does not see these:
 * - Data that is lost after the system or `compression` has accepted it, or in a backlog below the high-water mark.
 * - A first `write` or `end` without `writeHead`. After the leadership, the callback of that `write` may never come,
 *   and `end` or a pipeline may succeed. If `writeHead` comes after the lease is lost, no write counts as a goodbye.
 * - Node's own `finish` when an HTTP/2 stream closes, and `stream.finished()` of an ended response whose caller has
 *   gone.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  createServer,
  request as httpRequest,
  ServerResponse,
  type IncomingMessage,
} from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { PassThrough, Readable, type Writable } from 'node:stream';
import { finished, pipeline } from 'node:stream/promises';
import { describe, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { eventually, listenOnLoopback, patienceMs, portOf } from '@herald/testbed';
import { createTestElector } from '../memory/index.ts';
import { compress } from '../test-support/compress.ts';
import { leaderGuard } from './leader-guard.ts';

const protocols = ['HTTP/1', 'HTTP/2', 'an upgrade'] as const;
type Protocol = (typeof protocols)[number];
type Outcome = 'success' | 'error' | 'silence';
type Wait = (stream: Writable) => Promise<unknown>;

const ignore = () => undefined;
/** More than the system takes for a caller that does not read. */
const backlog = Buffer.alloc(30_000_000);

async function open(
  protocol: Protocol,
  { isGuarded = true, hasBegun = true, isCompressed = false } = {},
) {
  const server = protocol === 'HTTP/2' ? createHttp2Server() : createServer();
  await listenOnLoopback(server);
  const url = `http://127.0.0.1:${portOf(server)}`;
  const isUpgrade = protocol === 'an upgrade';
  const headers = isUpgrade ? { connection: 'upgrade', upgrade: 'chat' } : {};
  const session = protocol === 'HTTP/2' ? connectHttp2(url).on('error', ignore) : undefined;
  const call: Writable = session?.request() ?? httpRequest(url, { headers });
  call.on('error', ignore).on('response', ignore).end();
  const [request, output] = (await once(server, isUpgrade ? 'upgrade' : 'request')) as [
    IncomingMessage,
    ServerResponse,
  ];
  // After an upgrade, it is a socket.
  const stream: Writable = output;
  const closed = new Promise((done) => stream.on('error', ignore).once('close', done));
  const serverHeard: string[] = [];
  stream.on('finish', () => serverHeard.push('finish'));

  const kit = createTestElector({ elections: ['feed'] });
  const { signal } = await kit.grant();
  const response = isUpgrade ? new ServerResponse(request) : output;
  if (isCompressed) compress(response);
  if (isGuarded) leaderGuard(kit.elector, 'feed').middleware()(request, response, ignore);
  response.setHeader('content-type', 'text/event-stream');
  if (isUpgrade) stream.write('HTTP/1.1 200 OK\r\n\r\n');
  else if (hasBegun) response.writeHead(200).write('hello');
  if (hasBegun) await once(call, 'response');
  await eventually('the greeting has left', () => stream.writableLength === 0);

  const leave = () => (session ?? call).destroy();
  return {
    kit,
    serverHeard,
    signal,
    stream,
    async cut() {
      if (isGuarded) await kit.revoke();
      else leave();
      // After an upgrade, closing the connection is up to the server's program.
      if (isUpgrade && !isGuarded) stream.destroy();
      // HTTP/2 emits `finish` at any loss, so the reference has to learn of it as late as the guard's stream does.
      if (!hasBegun && protocol === 'HTTP/2') return;
      if (hasBegun || !isGuarded) await closed;
      await nextTurn();
    },
    /** Nothing but turns of the event loop can end a wait once the connection has closed. */
    async outcomeOf(waiting: Promise<unknown>): Promise<Outcome> {
      let outcome: Outcome = 'silence';
      waiting.then(
        () => (outcome = 'success'),
        () => (outcome = 'error'),
      );
      await closed;
      for (let turn = 0; turn < 10; turn++) await nextTurn();
      return outcome;
    },
    async [Symbol.asyncDispose]() {
      leave();
      stream.destroy();
      server.close();
      await kit.elector.close();
    },
  };
}

type Opened = Awaited<ReturnType<typeof open>>;

const called = (call: (done: (error?: Error | null) => void) => unknown) =>
  new Promise<void>((resolve, reject) => call((error) => (error ? reject(error) : resolve())));
const event = (stream: Writable, name: string) => new Promise((done) => stream.once(name, done));
const drained: Wait = async (stream) => stream.write('data') || event(stream, 'drain');
const afterWrite =
  (wait: Wait): Wait =>
  (stream) => (stream.write('data'), wait(stream));

/** A `callback` has to come in any case, and an `event` only with a success. Node alone answers a `helper`. */
type Way = readonly [name: string, by: 'callback' | 'event' | 'helper', wait: Wait];

const bareEnds: readonly Way[] = [
  ['end(done)', 'callback', (stream) => called((done) => stream.end(done))],
  ["end('', done)", 'callback', (stream) => called((done) => stream.end('', done))],
  ['end(), end(done)', 'callback', (stream) => called((done) => stream.end().end(done))],
  ['end(), finish', 'event', (stream) => event(stream.end(), 'finish')],
  ['end(), finished', 'helper', (stream) => finished(stream.end(), { readable: false })],
  ['an empty pipeline', 'helper', (stream) => pipeline(Readable.from([]), stream)],
];
const writes: readonly Way[] = [
  ['write(data, done)', 'callback', (stream) => called((done) => stream.write('data', done))],
  ['write(data), drain', 'event', drained],
  ['end(data, done)', 'callback', (stream) => called((done) => stream.end('data', done))],
  ['end(data), finish', 'event', (stream) => event(stream.end('data'), 'finish')],
  [
    'finish, end(data)',
    'event',
    (stream) => [event(stream, 'finish'), stream.end('data')][0] as Promise<unknown>,
  ],
  ['end(data), finished', 'helper', (stream) => finished(stream.end('data'), { readable: false })],
  ['a pipeline', 'helper', (stream) => pipeline(Readable.from(['data']), stream)],
  ...bareEnds.map(([name, by, wait]): Way => [`write(data), ${name}`, by, afterWrite(wait)]),
];

type Moment = (opened: Opened, wait: Wait) => Promise<Outcome>;

const afterCut: Moment = async (opened, wait) => {
  await opened.cut();
  return opened.outcomeOf(wait(opened.stream));
};
const inLateStream: Moment = (opened, wait) =>
  afterCut(opened, (stream) =>
    wait('writeHead' in stream ? (stream as ServerResponse).writeHead(200) : stream),
  );
const atSignal =
  (change: 'handOver' | 'revoke'): Moment =>
  (opened, wait) => {
    const waiting = once(opened.signal, 'abort').then(() => wait(opened.stream));
    void opened.kit[change]();
    return opened.outcomeOf(waiting);
  };

/** The moments at which data is dropped, and is no goodbye. */
const losses: Record<string, Moment> = {
  'after the cut': afterCut,
  'in a stream that begins after the cut': inLateStream,
  "after the handler's own end": async (opened, wait) => {
    await afterCut(opened, (stream) => Promise.resolve(stream.end()));
    return opened.outcomeOf(wait(opened.stream));
  },
  'while it waits behind a backlog': async (opened, wait) => {
    opened.stream.write(backlog);
    const outcome = opened.outcomeOf(wait(opened.stream));
    await nextTurn();
    await opened.cut();
    return outcome;
  },
};

for (const protocol of protocols) {
  describe(`P12.9: over ${protocol}`, { timeout: 5 * patienceMs }, () => {
    const play = async (moment: Moment, wait: Wait, options: Parameters<typeof open>[1]) => {
      await using opened = await open(protocol, options);
      return await moment(opened, wait);
    };

    for (const [when, moment] of Object.entries(losses)) {
      const hasBegun = !when.includes('begins');
      if (!hasBegun && protocol === 'an upgrade') continue;
      test(`data that is dropped ${when} gets no more success than in plain Node`, async () => {
        const wrong: string[] = [];
        for (const [name, by, wait] of writes) {
          const guarded = await play(moment, wait, { hasBegun });
          if (guarded === 'error' || (guarded === 'silence' && by === 'event')) continue;
          const plain = await play(moment, wait, { hasBegun, isGuarded: false });
          // Node may have answered a call from before the cut by itself.
          if (guarded === plain && (by !== 'callback' || when.includes('backlog'))) continue;
          wrong.push(`${name}: ${guarded}, in plain Node ${plain}`);
        }
        assert.deepEqual(wrong, []);
      });
    }

    for (const [what, ways, moment, hasBegun] of [
      ['a bare end after the cut', bareEnds, afterCut, true],
      [
        'a bare end of a stream that begins after the cut',
        bareEnds,
        inLateStream,
        protocol === 'an upgrade',
      ],
      [
        'a goodbye or a bare end in a hand-over',
        [...bareEnds, ...writes],
        atSignal('handOver'),
        true,
      ],
      [
        'a goodbye or a bare end after a lost lease',
        [...bareEnds, ...writes],
        atSignal('revoke'),
        true,
      ],
    ] as const) {
      test(`each wait for ${what} returns`, async () => {
        const hanging: string[] = [];
        for (const [name, , wait] of ways)
          if ((await play(moment, wait, { hasBegun })) === 'silence') hanging.push(name);
        assert.deepEqual(hanging, []);
      });
    }

    test('a goodbye succeeds although a write came just before the signal, or its first part has failed', async () => {
      await using opened = await open(protocol);
      opened.stream.write('row');
      const outcome = await atSignal('revoke')(opened, async (stream) => {
        await called((done) => stream.write('good', done)).catch(ignore);
        await event(stream.end('bye'), 'finish');
      });
      assert.equal(outcome, 'success');
    });

    test('a goodbye wakes no pump, whether that waits already or writes later', async () => {
      await using opened = await open(protocol);
      const { signal, stream } = opened;
      stream.write(backlog);
      const pumps = [
        drained(stream),
        once(signal, 'abort')
          .then(() => nextTurn())
          .then(() => drained(stream)),
      ];
      signal.addEventListener('abort', () => stream.write('bye'));
      await opened.cut();
      assert.equal(await opened.outcomeOf(Promise.race(pumps)), 'silence');
    });

    test('a write that follows the end of a goodbye gets no drain, and the goodbye still finishes', async () => {
      await using opened = await open(protocol);
      let pump: Promise<unknown> = Promise.resolve();
      const goodbye = await atSignal('revoke')(opened, (stream) => {
        const finish = event(stream.end('bye'), 'finish');
        pump = Promise.race([drained(stream), nextTurn().then(() => drained(stream))]);
        return finish;
      });
      assert.deepEqual([goodbye, await opened.outcomeOf(pump)], ['success', 'silence']);
    });
  });
}

describe('P12.9: a cut event stream', { timeout: patienceMs }, () => {
  test("is a lost connection to the server's own listeners, although the handler sees it finish", async () => {
    await using opened = await open('HTTP/1');
    const outcome = await atSignal('revoke')(opened, (stream) =>
      event(stream.end('bye'), 'finish'),
    );
    assert.deepEqual([outcome, opened.serverHeard], ['success', []]);
  });

  test('that begins within its last call finishes, because that call may be a goodbye', async () => {
    for (const protocol of ['HTTP/1', 'HTTP/2'] as const) {
      for (const wait of [
        (stream) => event(stream.end(), 'finish'),
        (stream) => event(stream.end('bye'), 'finish'),
        // Node itself gives this callback an error.
        (stream) => called((done) => stream.end('bye', done)).catch(ignore),
      ] satisfies Wait[]) {
        await using opened = await open(protocol, { hasBegun: false });
        assert.equal(
          await atSignal('revoke')(opened, wait),
          'success',
          `${protocol}: ${String(wait)}`,
        );
      }
    }
  });

  test('that begins with a bare end looks to finished() as in plain Node, whose versions differ', async () => {
    await using plain = await open('HTTP/1', { hasBegun: false, isGuarded: false });
    await using guarded = await open('HTTP/1', { hasBegun: false });
    const wait: Wait = (stream) => finished(stream.end());
    assert.equal(await afterCut(guarded, wait), await afterCut(plain, wait));
  });

  test('fails a pipeline whose source ends at the signal', async () => {
    await using opened = await open('HTTP/1');
    const source = new PassThrough({ objectMode: true });
    opened.signal.addEventListener('abort', () => [source.write('next'), source.end('last')]);
    await Promise.all([assert.rejects(pipeline(source, opened.stream)), opened.cut()]);
  });

  test('does not finish if its last data was still being compressed', async () => {
    await using opened = await open('HTTP/1', { isCompressed: true });
    const outcome = opened.outcomeOf(event(opened.stream.end('data'), 'finish'));
    await opened.cut();
    assert.equal(await outcome, 'silence');
  });

  for (const isCompressed of [false, true]) {
    test(`ends a long goodbye, and lets an endless one come to rest, ${isCompressed ? 'with' : 'without'} compression`, async () => {
      await using opened = await open('HTTP/1', { isCompressed });
      let count = 0;
      await atSignal('revoke')(opened, async (stream) => {
        for (; ; count++) await drained(stream);
      });
      await eventually('the goodbye', () => count >= 10_000);
      await nextTurn().then(() => nextTurn());
      assert.equal(count, 10_000);
    });
  }
});
