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
interface Turn {
  readonly hello: string;
  readonly done: () => void;
}

/** A TCP server with a `HandshakeQueue`. It records which handshakes started and which connections were dropped. */
class Door implements AsyncDisposable {
  readonly turns: Turn[] = [];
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
          this.turns.push({ hello: String(socket.read()), done });
        },
        (why) => {
          this.givenUp.push(why);
        },
      );
    });
  }

  static async open(options: Partial<HandshakeQueueOptions> = {}): Promise<Door> {
    const door = new Door({ slotMs: patienceMs, timeoutMs: patienceMs, ...options });
    await listenOnLoopback(door.#server);
    return door;
  }

  /** Opens a connection and sends `text`. */
  async knock(text: string): Promise<Socket> {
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
    return this.turns.map(({ hello }) => hello).join(' ');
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
  let door: Door;
  afterEach(() => door[Symbol.asyncDispose]());

  it('starts a handshake immediately if a slot is free, and preserves the received bytes', async () => {
    door = await Door.open({ inProgressMax: 2 });
    await door.knock('a');
    await until(() => door.order === 'a');
    await door.knock('b');
    await until(() => door.order === 'a b');
    assert.equal(door.queue.inProgress, 2);
  });

  it('gives a freed slot to the newest waiting connection', async () => {
    door = await Door.open({ inProgressMax: 1 });
    for (const [index, who] of ['a', 'b', 'c', 'd'].entries()) {
      await door.knock(who);
      await until(() => door.queue.waiting + door.turns.length === index + 1);
    }
    assert.equal(door.order, 'a');
    for (const order of ['a d', 'a d c', 'a d c b']) {
      door.turns.at(-1)?.done();
      await until(() => door.order === order);
    }
    door.turns.at(-1)?.done();
    assert.equal(door.queue.inProgress, 0);
    assert.equal(door.queue.waiting, 0);
  });

  it('P13.6: starts at most two handshakes per event loop iteration', async () => {
    door = await Door.open({ inProgressMax: 8 });
    for (let count = 0; count < 13; count++) await door.knock('x');
    await until(() => door.turns.length === 8 && door.queue.waiting === 5);
    await setImmediate();
    for (const { done } of door.turns.slice()) done();
    const begun = [door.turns.length];
    while (door.queue.waiting > 0 && begun.length < 10) {
      await setImmediate();
      begun.push(door.turns.length);
    }
    assert.deepEqual(begun, [10, 12, 13]);
  });

  it('starts no handshake for a connection that has closed or has sent nothing', async () => {
    door = await Door.open({ inProgressMax: 1 });
    await door.knock('a');
    await until(() => door.order === 'a');
    await door.knock('');
    const left = await door.knock('b');
    await until(() => door.queue.waiting === 1);
    left.end();
    await until(() => door.queue.waiting === 0);
    assert.deepEqual(door.givenUp, ['ended before TLS began']);
    door.turns[0]?.done();
    assert.equal(door.queue.inProgress, 0, 'a silent one takes no place');
    await door.knock('c');
    await until(() => door.order === 'a c');
  });

  it('frees the slot of a slow handshake after slotMs', async () => {
    door = await Door.open({ inProgressMax: 1, slotMs: 20 });
    await door.knock('a');
    await door.knock('b');
    await until(() => door.turns.length === 2);
    door.turns[0]?.done(); // it finally ends, and must not free another handshake's slot
    door.turns[0]?.done();
    await until(() => door.queue.inProgress === 0);
  });

  it('drops the oldest waiting connection when the queue is full', async () => {
    door = await Door.open({ inProgressMax: 1, waitingMax: 1 });
    await door.knock('a');
    await until(() => door.order === 'a');
    const oldest = await door.knock('b');
    await until(() => door.queue.waiting === 1);
    const ended = closed(oldest);
    await door.knock('c');
    await ended;
    assert.deepEqual(door.givenUp, ['crowded out']);
    door.turns[0]?.done();
    await until(() => door.order === 'a c');
  });

  it('drops a connection that sends nothing before the timeout', async () => {
    door = await Door.open({ timeoutMs: 20 });
    const silent = await door.knock('');
    await closed(silent);
    assert.deepEqual(door.givenUp, ['was silent, or waited, too long']);
  });

  it('drops a waiting connection that sends far more data than a TLS ClientHello', async () => {
    door = await Door.open({ inProgressMax: 1 });
    await door.knock('a');
    await until(() => door.order === 'a');
    const flood = await door.knock('x'.repeat(100_000));
    await closed(flood);
    assert.deepEqual(door.givenUp, ['crowded out']);
    assert.equal(door.queue.waiting, 0);
  });
});
