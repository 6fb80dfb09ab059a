import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { parseAddress } from '@herald/core';
import { eventually, listenOnLoopback } from '@herald/testbed';
import { quickTuning, startMember } from './test-support/members.ts';

test('P6: dialling a frozen member leaves no connection open', async () => {
  // The kernel accepts connections for a frozen process, which never answers.
  const open = new Set<Socket>();
  let accepted = 0;
  const frozen = createServer((socket) => {
    accepted++;
    open.add(socket);
    socket.on('error', () => undefined).on('close', () => open.delete(socket));
    socket.resume();
  });
  const port = await listenOnLoopback(frozen);
  const member = await startMember('a', {
    seeds: [parseAddress(`127.0.0.1:${port}`)],
    tuning: { ...quickTuning, handshakeMs: 50 },
  });
  try {
    await eventually(
      'all but the last of three dials to end',
      () => accepted >= 3 && open.size <= 1,
    );
    await member.close();
    await eventually('the last one to end', () => open.size === 0);
  } finally {
    await member.close();
    for (const socket of open) socket.destroy();
    frozen.close();
  }
});
