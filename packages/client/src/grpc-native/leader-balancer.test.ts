import { once } from 'node:events';
import { createServer } from 'node:net';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { parseAddress } from '@herald/core';
import { eventually, listenOnLoopback, portOf } from '@herald/testbed';
import { draw, newStub, startWorld } from '../test-support/tickets.ts';
import { leaderChannel } from './leader-channel.ts';

for (const closed of ['stub', 'client'] as const) {
  test(`closing the ${closed} ends a dial to a leader that never answers`, async (t) => {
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
    // Less than the limit of a dial, which would end the socket as well.
    await eventually('the end of the socket', () => socket.closed, { timeoutMs: 15_000 });
    await failed;
  });
}
