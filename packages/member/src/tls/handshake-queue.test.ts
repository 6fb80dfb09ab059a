/** Tests the order in which queued TLS handshakes start, using real sockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { eventually, listenOnLoopback, patienceMs, portOf } from '@herald/testbed';
import {
  HandshakeQueue,
  type GiveUpReason,
  type HandshakeQueueOptions,
} from './handshake-queue.ts';

/** A started handshake: the bytes that the client sent, and a function that finishes the handshake. */
interface StartedHandshake {
  readonly hello: string;
  readonly done: () => void;
}

/** A TCP server with a `HandshakeQueue`. It records which handshakes started and which connections were dropped. */
class TestServer implements AsyncDisposable {
  readonly started: StartedHandshake[] = [];
  readonly givenUp: GiveUpReason[] = [];
  readonly queue: HandshakeQueue;
  readonly #server: Server;
  readonly #sockets: Socket[] = [];

  private constructor(options: Partial<HandshakeQueueOptions>) {
    this.queue = new HandshakeQueue(options);
    this.#server = createServer((socket) => {
      this.#sockets.push(socket);
      this.queue.enter(
        socket,
        (done) => {
          this.started.push({ hello: String(socket.read()), done });
        },
        (why) => {
          this.givenUp.push(why);
        },
      );
    });
  }

  static async open(options: Partial<HandshakeQueueOptions> = {}): Promise<TestServer> {
    const testServer = new TestServer({ slotMs: patienceMs, timeoutMs: patienceMs, ...options });
    await listenOnLoopback(testServer.#server);
    return testServer;
  }

  /** Opens a connection and sends `text`. */
  async connectAndSend(text: string): Promise<Socket> {
    const port = portOf(this.#server);
    const socket = connect(port, '127.0.0.1');
    this.#sockets.push(socket);
    socket.on('error', () => undefined);
    await once(socket, 'connect');
    if (text !== '') socket.write(text);
    return socket;
  }

  /** The connections whose handshakes began, in order. */
  get order(): string {
    return this.started.map(({ hello }) => hello).join(' ');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
    await once(this.#server, 'close');
  }
}

const until = (condition: () => boolean): Promise<boolean> =>
  eventually(String(condition), condition);

/** Resolves when the socket closes. `events.once` is not used, because it rejects on ECONNRESET. */
function closed(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.once('close', resolve));
}

describe('HandshakeQueue', () => {
  let testServer: TestServer;
  afterEach(() => testServer[Symbol.asyncDispose]());

  it('starts a handshake immediately if a slot is free, and preserves the received bytes', async () => {
    testServer = await TestServer.open({ inProgressMax: 2 });
    await testServer.connectAndSend('a');
    await until(() => testServer.order === 'a');
    await testServer.connectAndSend('b');
    await until(() => testServer.order === 'a b');
    assert.equal(testServer.queue.inProgress, 2);
  });

  it('serves the newest waiting connection first when a handshake ends', async () => {
    testServer = await TestServer.open({ inProgressMax: 1 });
    for (const [index, who] of ['a', 'b', 'c', 'd'].entries()) {
      await testServer.connectAndSend(who);
      await until(() => testServer.queue.waiting + testServer.started.length === index + 1);
    }
    assert.equal(testServer.order, 'a');
    for (const order of ['a d', 'a d c', 'a d c b']) {
      testServer.started.at(-1)?.done();
      await until(() => testServer.order === order);
    }
    testServer.started.at(-1)?.done();
    assert.equal(testServer.queue.inProgress, 0);
    assert.equal(testServer.queue.waiting, 0);
  });

  it('P13.6: starts at most two handshakes per event loop iteration', async () => {
    testServer = await TestServer.open({ inProgressMax: 8 });
    for (let count = 0; count < 13; count++) await testServer.connectAndSend('x');
    await until(() => testServer.started.length === 8 && testServer.queue.waiting === 5);
    await setImmediate();
    for (const { done } of testServer.started.slice()) done();
    const begun = [testServer.started.length];
    while (testServer.queue.waiting > 0 && begun.length < 10) {
      await setImmediate();
      begun.push(testServer.started.length);
    }
    assert.deepEqual(begun, [10, 12, 13]);
  });

  it('starts no handshake for a connection that has closed or has sent nothing', async () => {
    testServer = await TestServer.open({ inProgressMax: 1 });
    await testServer.connectAndSend('a');
    await until(() => testServer.order === 'a');
    await testServer.connectAndSend('');
    const left = await testServer.connectAndSend('b');
    await until(() => testServer.queue.waiting === 1);
    left.end();
    await until(() => testServer.queue.waiting === 0);
    assert.deepEqual(testServer.givenUp, ['ended before TLS began']);
    testServer.started[0]?.done();
    assert.equal(testServer.queue.inProgress, 0, 'a silent one takes no place');
    await testServer.connectAndSend('c');
    await until(() => testServer.order === 'a c');
  });

  it('stops counting a slow handshake towards the concurrency limit after slotMs', async () => {
    testServer = await TestServer.open({ inProgressMax: 1, slotMs: 20 });
    await testServer.connectAndSend('a');
    await testServer.connectAndSend('b');
    await until(() => testServer.started.length === 2);
    testServer.started[0]?.done(); // it finally ends, and must not free another handshake's slot
    testServer.started[0]?.done();
    await until(() => testServer.queue.inProgress === 0);
  });

  it('drops the oldest waiting connection when the queue is full', async () => {
    testServer = await TestServer.open({ inProgressMax: 1, waitingMax: 1 });
    await testServer.connectAndSend('a');
    await until(() => testServer.order === 'a');
    const oldest = await testServer.connectAndSend('b');
    await until(() => testServer.queue.waiting === 1);
    const ended = closed(oldest);
    await testServer.connectAndSend('c');
    await ended;
    assert.deepEqual(testServer.givenUp, ['crowded out']);
    testServer.started[0]?.done();
    await until(() => testServer.order === 'a c');
  });

  it('drops a connection that sends nothing before the timeout', async () => {
    testServer = await TestServer.open({ timeoutMs: 20 });
    const silent = await testServer.connectAndSend('');
    await closed(silent);
    assert.deepEqual(testServer.givenUp, ['was silent, or waited, too long']);
  });

  it('drops a waiting connection that sends far more data than a TLS ClientHello', async () => {
    testServer = await TestServer.open({ inProgressMax: 1 });
    await testServer.connectAndSend('a');
    await until(() => testServer.order === 'a');
    const flood = await testServer.connectAndSend('x'.repeat(100_000));
    await closed(flood);
    assert.deepEqual(testServer.givenUp, ['crowded out']);
    assert.equal(testServer.queue.waiting, 0);
  });
});
