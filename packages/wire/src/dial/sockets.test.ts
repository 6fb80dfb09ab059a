/** Real sockets on loopback, to peers that stop answering at each stage of a connection. */
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import {
  connectivityState,
  credentials,
  status,
  type Client,
  type ServiceError,
} from '@grpc/grpc-js';
import { eventually, listenOnLoopback, needsLinux, takeFreePorts } from '@herald/testbed';
import { channelOptions } from './channel-options.ts';
import { NodeClient } from '../services.ts';

/** Shorter than the dial timeout, which would also end the socket. */
const soon = { timeoutMs: 15_000 };

/** The sockets that this process dials from now on. */
function watchDials(t: TestContext): Socket[] {
  const sockets: Socket[] = [];
  const note = (message: unknown): void => {
    sockets.push((message as { readonly socket: Socket }).socket);
  };
  subscribe('net.client.socket', note);
  t.after(() => {
    unsubscribe('net.client.socket', note);
    for (const socket of sockets) socket.destroy();
  });
  return sockets;
}

async function listen(t: TestContext, server: Server): Promise<string> {
  server.on('connection', (socket) => {
    socket.on('error', () => undefined);
    t.after(() => socket.destroy());
  });
  t.after(() => server.close());
  return `127.0.0.1:${await listenOnLoopback(server)}`;
}

/** A listener that never accepts and whose queue is full, so the system drops each further dial. */
async function startBlackHole(t: TestContext): Promise<string> {
  const worker = new Worker(
    `const server = require('node:net').createServer();
    server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
      require('node:worker_threads').parentPort.postMessage(server.address().port);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`,
    { eval: true },
  );
  const [port] = (await once(worker, 'message')) as [number];
  const queued = Array.from({ length: 4 }, () => connect(port, '127.0.0.1'));
  // Other systems than Linux may reset the excess.
  for (const socket of queued) socket.on('error', () => undefined);
  t.after(async () => {
    for (const socket of queued) socket.destroy();
    await worker.terminate();
  });
  await Promise.any(queued.map((socket) => once(socket, 'connect')));
  return `127.0.0.1:${port}`;
}

function open(t: TestContext, address: string, security = credentials.createInsecure()): Client {
  const client = new NodeClient(address, security, channelOptions.link);
  t.after(() => {
    client.close();
  });
  return client;
}

function call(client: Client): Promise<ServiceError | null> {
  const same = (bytes: Buffer): Buffer => bytes;
  return new Promise((resolve) =>
    client.makeUnaryRequest('/a/b', same, same, Buffer.alloc(0), resolve),
  );
}

test('a channel that shares a failed dial of another is told the cause', async (t) => {
  const [port] = await takeFreePorts(1);
  const options = { ...channelOptions.query, 'grpc.initial_reconnect_backoff_ms': 60_000 };
  const security = credentials.createInsecure();
  for (const turn of ['first', 'second']) {
    const client = new NodeClient(`127.0.0.1:${port}`, security, options);
    t.after(() => client.close());
    assert.match((await call(client))?.details ?? '', /ECONNREFUSED/, turn);
  }
});

const skip = needsLinux('a dial that hangs because the queue of the listener is full');

test('closing a channel ends its dial', { skip }, async (t) => {
  const client = open(t, await startBlackHole(t));
  const dials = watchDials(t);
  void call(client);
  const socket = await eventually('the dial', () => dials[0]);
  assert.ok(socket.connecting);
  client.close();
  await eventually('its end', () => socket.destroyed, soon);
});

test('a channel that is closed in the turn of its first call does not go on dialling', async (t) => {
  const client = open(t, await startBlackHole(t));
  const dials = watchDials(t);
  void call(client);
  client.close();
  await nextTurn();
  await eventually('no socket', () => dials.every(({ destroyed }) => destroyed), soon);
});

test('closing a channel ends a wait for readiness, and does not start another dial', async (t) => {
  const client = open(t, await startBlackHole(t));
  const dials = watchDials(t);
  let failure: Error | undefined;
  client.waitForReady(Infinity, (error) => (failure = error));
  await eventually('the dial', () => dials[0]);
  client.close();
  await eventually(
    'the end of both',
    () => failure && dials.every(({ destroyed }) => destroyed),
    soon,
  );
});

for (const [protocol, security] of [
  ['HTTP/2', credentials.createInsecure()],
  ['TLS', credentials.createSsl(null, null, null)],
] as const) {
  const dialSilentPeer = async (t: TestContext) => {
    const server = createServer({ allowHalfOpen: true });
    const client = open(t, await listen(t, server), security);
    const dials = watchDials(t);
    const ended = call(client);
    const [accepted] = (await once(server, 'connection')) as [Socket];
    await once(accepted, 'data');
    const [socket] = dials;
    assert.ok(socket !== undefined);
    return { client, ended, server, socket };
  };

  test(`closing a channel ends an unanswered handshake of ${protocol}`, async (t) => {
    const { client, socket } = await dialSilentPeer(t);
    client.close();
    await eventually('its end', () => socket.destroyed, soon);
  });

  test(`an unanswered handshake of ${protocol} fails after 20 s, and the channel dials again`, async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const { ended, server, socket } = await dialSilentPeer(t);
    t.mock.timers.tick(19_999);
    assert.ok(!socket.destroyed);
    t.mock.timers.tick(1);
    assert.ok(socket.destroyed);
    const again = once(server, 'connection');
    assert.match((await ended)?.details ?? '', /nobody answers/);
    await again;
  });
}

test('a connection is ended although its peer never closes its side', async (t) => {
  const emptySettings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.write(emptySettings));
  const client = open(t, await listen(t, server));
  const dials = watchDials(t);
  const channel = client.getChannel();
  await eventually('ready', () => channel.getConnectivityState(true) === connectivityState.READY);
  client.close();
  await eventually('its end', () => dials[0]?.destroyed, soon);
});

test('a call in progress may finish after its channel was closed', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const server = createHttp2Server();
  const client = open(t, await listen(t, server));
  const ended = call(client);
  const [stream] = (await once(server, 'stream')) as [ServerHttp2Stream];
  client.close();
  await nextTurn();
  t.mock.timers.tick(60_000);
  stream.respond({ 'grpc-status': status.NOT_FOUND }, { endStream: true });
  assert.equal((await ended)?.code, status.NOT_FOUND);
});
