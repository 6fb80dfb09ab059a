import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { test } from 'node:test';
import { eventually } from '@herald/testbed';
import { openGrpcChannel } from './grpc-channel.ts';

for (const scheme of ['http', 'https']) {
  test(`closing a channel to a member that never answers ends its socket and its calls (${scheme})`, async (t) => {
    const server = createServer().listen(0, '127.0.0.1');
    t.after(() => server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const channel = openGrpcChannel(`${scheme}://127.0.0.1:${port}`, undefined, undefined);
    const failed = assert.rejects(channel.call('status', {}, 120_000), /Channel closed/);
    const [socket] = (await once(server, 'connection')) as [Socket];
    t.after(() => socket.destroy());
    socket.on('error', () => undefined).resume();
    channel.close();
    await failed;
    // Less than the limit of a dial, which would end the socket as well.
    await eventually('the end of the socket', () => socket.closed, { timeoutMs: 15_000 });
  });
}
