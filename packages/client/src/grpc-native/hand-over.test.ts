/** P5.11: the calls of a stub while the leader has retracted its record. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { connectivityState, status } from '@grpc/grpc-js';
import { eventually } from '@herald/testbed';
import { draw, leaderAt, newStub, startTicketServer, startWorld } from '../test-support/tickets.ts';
import { leaderChannel } from './leader-channel.ts';

/** Creates a stub whose leader retracted its record `agoMs` ago. */
async function retracted(t: TestContext, agoMs: number) {
  const [world, server] = [startWorld({ timeoutMs: 5_000 }), await startTicketServer('a')];
  const { options, target } = leaderChannel(world.client, { waitForReady: false });
  const stub = newStub(target, options);
  t.after(async () => {
    stub.close();
    await world[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
  });
  const node = world.network.at('node:1');
  const claim = leaderAt(1, server.address, 600_000);
  const own = { ...claim, issuer: claim.leader.id };
  node.hold(own, 10_000);
  await draw(stub);
  node.hold({ ...own, version: { ...own.version, renewal: 1 }, validityMs: 0 }, agoMs);
  const isReady = () => stub.getChannel().getConnectivityState(false) === connectivityState.READY;
  await eventually('the channel to leave the leader', () => !isReady());
  return { server, stub, world };
}

test('P5.11: after the leader invalidates its own record, a call waits for the next leader', async (t) => {
  const { server, stub, world } = await retracted(t, 0);
  const drawing = draw(stub);
  await new Promise(setImmediate);
  await using next = await startTicketServer('b');
  world.elect(2, next.address);
  assert.equal((await drawing).by, 'b');
  assert.equal(server.seen.length, 1);
});

test('P5.11: if no successor appears, a call fails 5 s after the leader invalidated its record', async (t) => {
  const { stub } = await retracted(t, 4_700);
  await assert.rejects(draw(stub), { code: status.UNAVAILABLE, details: /has not been renewed/ });
});

test('P5.11: a call waiting for the next leader fails as soon as the election is reported vacant', async (t) => {
  const { stub, world } = await retracted(t, 0);
  const drawing = draw(stub);
  world.resign(1);
  await assert.rejects(drawing, { code: status.UNAVAILABLE, details: /nobody leads/ });
});
