/**
 * Tests on real sockets that a node which hangs, resets or sends bad data causes one extra request and no failed
 * call.
 */
import assert from 'node:assert/strict';
import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { eventually, listenOnLoopback, patienceMs, portOf } from '@herald/testbed';
import { createClient } from '../create-client.ts';
import { claim, election } from '../test-support/fixture.ts';
import { answerOf, startNode } from '../test-support/test-node.ts';

type Misbehaviour = 'hangs' | 'resets' | 'garbage' | 'lies';

interface BadNode extends AsyncDisposable {
  readonly address: string;
}

/** Accepts connections and does `onSocket` to each. */
async function startSockets(onSocket: (socket: Socket) => void): Promise<BadNode> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    onSocket(socket);
  });
  await listenOnLoopback(server);
  return {
    address: `127.0.0.1:${portOf(server)}`,
    [Symbol.asyncDispose]: async () => {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

function startBadNode(how: Misbehaviour): Promise<BadNode> {
  switch (how) {
    case 'hangs':
      return startSockets((socket) => socket.resume());
    case 'resets':
      return startSockets((socket) => socket.resetAndDestroy());
    case 'garbage':
      return startSockets((socket) => {
        socket.resume();
        socket.write(Buffer.alloc(256, 'no HTTP/2 at all\r\n'));
      });
    case 'lies': {
      const honest = claim(1_000_000, { electorAddress: undefined });
      const lie = { ...honest, leader: { ...honest.leader, address: '10.9.8.7:80' } };
      return startNode({ answer: () => answerOf(lie) });
    }
  }
}

for (const [how, what] of [
  ['hangs', 'accepts and never answers'],
  ['resets', 'resets connections'],
  ['garbage', 'answers garbage'],
  ['lies', 'lies about the address'],
] as const) {
  test(`P5: if a node ${what}, the call succeeds with one request to the next`, async () => {
    await using bad = await startBadNode(how);
    await using good = await startNode();
    await using client = createClient({
      insecure: true,
      seeds: [bad.address, good.address],
      election,
      allowTargets: ['leader-*:80'],
      // Makes the client pick the first candidate.
      random: () => 0,
      // With these long timeouts, only a hedged request can get past a hanging node.
      attemptTimeoutMs: patienceMs,
      timeoutMs: patienceMs,
    });
    const leader = await client.getLeader();
    assert.equal(leader.address, 'leader-7:80');
    const asked = leader.attempts.map(({ endpoint }) => endpoint);
    assert.deepEqual(new Set(asked), new Set([bad.address, good.address]));
    // The bad node is asked again if the good one is slow to connect.
    assert.equal(asked.filter((each) => each === good.address).length, 1);
    // The bad node is ejected, so later calls do not pay for it again.
    assert.ok(client.stats().ejections >= 1);
  });
}

test('closing a client closes its connection to a node that never answered', async () => {
  const accepted: Socket[] = [];
  await using silent = await startSockets((socket) => accepted.push(socket.resume()));
  const client = createClient({ insecure: true, seeds: [silent.address], election });
  const enough = new AbortController();
  const call = assert.rejects(client.getLeader({ timeoutMs: patienceMs, signal: enough.signal }));
  await eventually('the node to be dialled', () => accepted.length > 0);
  enough.abort();
  await call;
  await client[Symbol.asyncDispose]();
  await eventually('the connection to end', () => accepted.every(({ destroyed }) => destroyed));
});
