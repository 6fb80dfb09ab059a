import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, Socket } from 'node:net';
import { test } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { credentials } from '@grpc/grpc-js';
import { parseAddress } from '@herald/core';
import { eventually, listenOnLoopback, portOf } from '@herald/testbed';
import { draw, newStub, startTicketServer, startWorld } from '../test-support/tickets.ts';
import { leaderChannel } from './leader-channel.ts';

for (const closed of ['stub', 'client'] as const) {
  test(`closing the ${closed} cancels a pending connection to an unresponsive leader`, async (t) => {
    const server = createServer();
    t.after(() => server.close());
    await listenOnLoopback(server);
    await using world = startWorld();
    world.elect(1, parseAddress(`127.0.0.1:${portOf(server)}`));
    const { target, options } = leaderChannel(world.client);
    const stub = newStub(target, options);
    t.after(() => {
      stub.close();
    });
    const failed = draw(stub).catch(() => undefined);
    const [socket] = (await once(server, 'connection')) as [Socket];
    t.after(() => socket.destroy());
    socket.on('error', () => undefined).resume();
    if (closed === 'stub') stub.close();
    else await world.client.close();
    // The timeout is below the connect timeout, which would also close the socket.
    await eventually('the end of the socket', () => socket.closed, { timeoutMs: 15_000 });
    await failed;
  });
}

test('a stub does not send an IP address as the TLS server name (Node 26 rejects that)', async (t) => {
  const names: string[] = [];
  const server = createTlsServer({
    SNICallback: (name, done) => {
      names.push(name);
      done(new Error('only the name matters'));
    },
  });
  t.after(() => server.close());
  await listenOnLoopback(server);
  await using world = startWorld();
  world.elect(1, parseAddress(`127.0.0.1:${portOf(server)}`));
  const { target, options } = leaderChannel(world.client, { waitForReady: false });
  const stub = newStub(target, options, credentials.createSsl());
  t.after(() => {
    stub.close();
  });
  // The server has no certificate, so it fails the handshake after it has read the ClientHello.
  await Promise.all([once(server, 'tlsClientError'), assert.rejects(draw(stub))]);
  assert.deepEqual(names, []);
});

test('a stub enables TCP keep-alive on its first call', async (t) => {
  const { mock } = t.mock.method(Socket.prototype, 'setKeepAlive');
  await using server = await startTicketServer('leader');
  await using world = startWorld();
  world.elect(1, server.address);
  const { target, options } = leaderChannel(world.client);
  const stub = newStub(target, options);
  t.after(() => {
    stub.close();
  });
  await draw(stub);
  const probed = mock.calls.map((call) => `127.0.0.1:${(call.this as Socket).remotePort}`);
  assert.ok(probed.includes(server.address));
});
