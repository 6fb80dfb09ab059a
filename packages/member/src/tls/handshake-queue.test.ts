/** The order in which handshakes begin, over real sockets. */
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

/**
 * A connection whose handshake began: the bytes that it sent, and the function that ends its
 * handshake.
 */
interface Turn {
  readonly hello: string;
  readonly done: () => void;
}

/** A listener whose connections pass through a queue. It records the outcome of each, in order. */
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

/** Resolves when the socket closes, even after a reset, for which `once` would throw. */
function closed(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.once('close', resolve));
}

describe('handshakes', () => {
  let door: Door;
  afterEach(() => door[Symbol.asyncDispose]());

  it('begin at once while there are free slots, with all bytes that were received', async () => {
    door = await Door.open({ inProgressMax: 2 });
    await door.knock('a');
    await until(() => door.order === 'a');
    await door.knock('b');
    await until(() => door.order === 'a b');
    assert.equal(door.queue.inProgress, 2);
  });

  it('otherwise wait for a slot, which the newest gets first', async () => {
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

  it('P13.6: begin two in each turn of the event loop, although more slots are free', async () => {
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

  it('do not begin for connections that were closed or are silent', async () => {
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

  it('keep others waiting only for a limited time', async () => {
    door = await Door.open({ inProgressMax: 1, slotMs: 20 });
    await door.knock('a');
    await door.knock('b');
    await until(() => door.turns.length === 2);
    door.turns[0]?.done(); // it finally ends, and must not free another handshake's slot
    door.turns[0]?.done();
    await until(() => door.queue.inProgress === 0);
  });

  it('are given up if they wait too long or are silent, and the oldest also if too many wait', async () => {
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

  it('are given up if nothing arrives in time', async () => {
    door = await Door.open({ timeoutMs: 20 });
    const silent = await door.knock('');
    await closed(silent);
    assert.deepEqual(door.givenUp, ['was silent, or waited, too long']);
  });

  it('are given up if far more than a hello arrives', async () => {
    door = await Door.open({ inProgressMax: 1 });
    await door.knock('a');
    await until(() => door.order === 'a');
    const flood = await door.knock('x'.repeat(100_000));
    await closed(flood);
    assert.deepEqual(door.givenUp, ['crowded out']);
    assert.equal(door.queue.waiting, 0);
  });
});
