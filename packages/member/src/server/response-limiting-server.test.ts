/** Tests the limits on unread answers, with a raw HTTP/2 client. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { createServer, type Socket } from 'node:net';
import { it } from 'node:test';
import { ServerCredentials, status, type sendUnaryData } from '@grpc/grpc-js';
import { eventually, listenOnLoopback, portOf } from '@herald/testbed';
import { ResponseLimitingServer, type ResponseLimits } from './response-limiting-server.ts';

/** Larger than HTTP/2's flow control window, so an unread response stays in the server's memory. */
const answerBytes = 200_000;
const path = '/test/Large';

interface Fixture extends AsyncDisposable {
  readonly server: ResponseLimitingServer;
  readonly connect: () => ClientHttp2Session;
}

async function startFixture(bounds: Partial<ResponseLimits>): Promise<Fixture> {
  const sockets = new Map<string, Socket>();
  const server = new ResponseLimitingServer({}, (peer) => sockets.get(peer)?.destroy(), bounds);
  const asIs = (bytes: Buffer): Buffer => bytes;
  const large = {
    path,
    requestStream: false,
    responseStream: false,
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  };
  server.addService(
    { large },
    {
      large: (_call: unknown, callback: sendUnaryData<Buffer>) => {
        callback(null, Buffer.alloc(answerBytes));
      },
    },
  );
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const listener = createServer((socket) => {
    sockets.set(`${socket.remoteAddress}:${socket.remotePort}`, socket);
    injector.injectConnection(socket);
  });
  await listenOnLoopback(listener);
  const sessions: ClientHttp2Session[] = [];
  return {
    server,
    connect: () => {
      const session = connect(`http://127.0.0.1:${portOf(listener)}`);
      session.on('error', () => undefined);
      sessions.push(session);
      return session;
    },
    [Symbol.asyncDispose]: async () => {
      for (const session of sessions) session.destroy();
      server.forceShutdown();
      await once(listener.close(), 'close');
    },
  };
}

/** Sends a request without reading its answer. */
function sendRequest(session: ClientHttp2Session): ClientHttp2Stream {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  stream.on('error', () => undefined);
  stream.end(Buffer.alloc(5));
  return stream;
}

/** Reads the response, and resolves with its gRPC status code. */
async function statusOf(stream: ClientHttp2Stream): Promise<number> {
  return new Promise((resolve) => {
    const settle = (headers: object): void => {
      const code = (headers as Record<string, unknown>)['grpc-status'];
      if (code !== undefined) resolve(Number(code));
    };
    stream.on('response', settle).on('trailers', settle).resume();
  });
}

it('P6: only the connection with too many unread responses gets RESOURCE_EXHAUSTED', async () => {
  await using fixture = await startFixture({ connectionBytesMax: 3 * answerBytes });
  const idle = fixture.connect();
  const unread = [sendRequest(idle), sendRequest(idle), sendRequest(idle)];
  await eventually('three answers wait', () => fixture.server.unreadBytes === 3 * answerBytes);
  assert.equal(await statusOf(sendRequest(idle)), status.RESOURCE_EXHAUSTED);
  assert.equal(await statusOf(sendRequest(fixture.connect())), status.OK);
  // Once the client has read its responses, its requests succeed again.
  assert.deepEqual(await Promise.all(unread.map(statusOf)), [0, 0, 0]);
  await eventually('nothing waits', () => fixture.server.unreadBytes === 0);
  assert.equal(await statusOf(sendRequest(idle)), status.OK);
});

it('P6: requests fail at the total limit of unread responses until a connection closes', async () => {
  await using fixture = await startFixture({ bytesMax: 3 * answerBytes });
  const idle = [fixture.connect(), fixture.connect(), fixture.connect()];
  for (const session of idle) sendRequest(session);
  await eventually('three answers wait', () => fixture.server.unreadBytes === 3 * answerBytes);
  const reader = fixture.connect();
  assert.equal(await statusOf(sendRequest(reader)), status.RESOURCE_EXHAUSTED);
  idle[0]?.destroy();
  await eventually('there is room', () => fixture.server.unreadBytes === 2 * answerBytes);
  assert.equal(await statusOf(sendRequest(reader)), status.OK);
});

it('P6: the server closes a connection that does not read its response in time', async () => {
  await using fixture = await startFixture({ readTimeoutMs: 50 });
  const idle = fixture.connect();
  sendRequest(idle);
  await eventually('the connection to be closed or reset', () => idle.destroyed);
  await eventually('nothing waits', () => fixture.server.unreadBytes === 0);
});
