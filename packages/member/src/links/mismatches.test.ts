import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { parseAddress, splitAddress } from '@herald/core';
import { eventually, listenOnLoopback } from '@herald/testbed';
import { Mismatches } from './mismatches.ts';

test("K9: only an insecure member looks for a candidate's keys", async (t) => {
  let connections = 0;
  const server = createServer((socket: Socket) => {
    connections++;
    socket.destroy();
  });
  t.after(() => server.close());
  const address = parseAddress(`127.0.0.1:${await listenOnLoopback(server)}`);
  const closing = new AbortController();
  t.after(() => closing.abort());
  for (const isInsecure of [false, true]) {
    const mismatches = Object.assign(new Mismatches(), { isInsecure });
    mismatches.track([address]);
    mismatches.checkForKeys(address, closing.signal);
  }
  // The server accepts connections in their order, so this one is the last.
  const last = connect(splitAddress(address)).on('error', () => undefined);
  await once(last.resume(), 'close');
  assert.equal(connections, 2);
});

test('a finished look for keys leaves nothing behind in a member that runs on', async (t) => {
  const server = createServer((socket: Socket) => socket.destroy());
  t.after(() => server.close());
  const address = parseAddress(`127.0.0.1:${await listenOnLoopback(server)}`);
  const { signal } = new AbortController();
  const mismatches = Object.assign(new Mismatches(), { isInsecure: true });
  mismatches.track([address]);
  mismatches.checkForKeys(address, signal);
  const listeners = (): number => getEventListeners(signal, 'abort').length;
  assert.ok(listeners() > 0);
  await eventually('the socket to release the signal', () => listeners() === 0);
});
