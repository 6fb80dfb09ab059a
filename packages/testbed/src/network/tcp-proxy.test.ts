/** Checks the faults of the proxy that other tests rely on. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { eventually } from '../eventually.ts';
import { TcpProxy } from './tcp-proxy.ts';
import { listenOnLoopback, portOf } from './listen.ts';

describe('TcpProxy', () => {
  const echo = createServer((socket) => {
    accepted.push(socket);
    socket.on('error', () => undefined);
    socket.pipe(socket);
  });
  let accepted: Socket[] = [];
  let proxy: TcpProxy;
  let client: TestClient;

  beforeEach(async () => {
    accepted = [];
    await listenOnLoopback(echo);
    proxy = await TcpProxy.start(`http://127.0.0.1:${portOf(echo)}`);
    client = new TestClient(proxy);
    client.socket.write('a');
    await eventually('the first echo', () => client.received === 'a');
  });

  afterEach(async () => {
    client.socket.destroy();
    await proxy[Symbol.asyncDispose]();
    const closed = once(echo, 'close');
    for (const socket of accepted) socket.destroy();
    echo.close();
    await closed;
  });

  it('forwards data and the end of the stream', async () => {
    assert.equal(proxy.connections, 1);
    client.socket.end();
    await eventually('the end to reach the other side', () => accepted[0]?.destroyed);
    await eventually('the connection to be forgotten', () => proxy.connections === 0);
  });

  it('swallows everything in a black hole, and keeps connections open', async () => {
    proxy.set({ kind: 'black-hole' });
    client.socket.write('lost');
    const late = new TestClient(proxy);
    await once(late.socket, 'connect');
    late.socket.write('also lost');
    await eventually('the second connection', () => proxy.connections === 2);
    await neverWithin(300, () => client.received !== 'a' || client.isOver || late.isOver);
    late.socket.destroy();
    await neverWithin(100, () => proxy.connections !== 2);
    proxy.set({ kind: 'clear' });
    await eventually('the torn connection to be reset', () => client.isOver);
    assert.equal(client.received, 'a');
  });

  it('holds everything back, and then passes it on', async () => {
    proxy.set({ kind: 'hold' });
    client.socket.write('b');
    await neverWithin(200, () => client.received !== 'a');
    proxy.set({ kind: 'clear' });
    await eventually('what was held back', () => client.received === 'ab');
    assert.equal(client.isOver, false);
  });

  it('cuts connections, also new ones', async () => {
    proxy.set({ kind: 'cut' });
    await eventually('the connection to be reset', () => client.isOver);
    const late = new TestClient(proxy);
    await eventually('the new connection to be reset', () => late.isOver);
  });

  it('delays without changing the order', async () => {
    proxy.set({ kind: 'delay', delayMs: 100 });
    const startMs = performance.now();
    for (const letter of 'bcdef') client.socket.write(letter);
    await eventually('the echo', () => client.received === 'abcdef');
    assert.ok(performance.now() - startMs >= 195, 'delayed on both ways');
    client.socket.write('g');
    proxy.set({ kind: 'clear' });
    client.socket.write('h');
    await eventually('the rest in order', () => client.received === 'abcdefgh');
  });

  it('shows jitter and loss as TCP does, by delivering late but in order', async () => {
    proxy.set({ kind: 'delay', delayMs: 20, jitterMs: 20, lossShare: 1 });
    const startMs = performance.now();
    for (const letter of 'bcdef') client.socket.write(letter);
    await eventually('the echo', () => client.received === 'abcdef');
    assert.ok(performance.now() - startMs >= 395, 'each way was lost and sent again');
  });
});

class TestClient {
  readonly socket: Socket;
  received = '';
  isOver = false;

  constructor(proxy: TcpProxy) {
    const { hostname, port } = new URL(proxy.endpoint);
    this.socket = connect({ host: hostname, port: Number(port) });
    this.socket.on('data', (chunk) => (this.received += chunk.toString()));
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => (this.isOver = true));
  }
}

/** The absence of an event can only be checked by watching for a while. */
async function neverWithin(durationMs: number, condition: () => boolean): Promise<void> {
  const endMs = performance.now() + durationMs;
  await eventually('the time to pass', () => {
    assert.equal(condition(), false);
    return performance.now() >= endMs;
  });
}
