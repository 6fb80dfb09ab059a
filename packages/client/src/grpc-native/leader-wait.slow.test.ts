import assert from 'node:assert/strict';
import { test } from 'node:test';
import { credentials, status } from '@grpc/grpc-js';
import { patienceMs } from '@herald/testbed';
import { serveTls } from '../test-support/https-service.ts';
import { draw, newStub, startWorld } from '../test-support/tickets.ts';
import { leaderChannel } from './leader-channel.ts';

test("P5.14: a call does not wait if the leader's certificate is refused", async (t) => {
  using server = await serveTls('HTTP/2', () => undefined);
  await using world = startWorld({ timeoutMs: 10 * patienceMs });
  world.elect(1, server.address);
  const { target, options } = leaderChannel(world.client);
  const checking = credentials.createSsl(null, null, null, { rejectUnauthorized: true });
  const stub = newStub(target, options, checking);
  t.after(() => stub.close());
  await assert.rejects(draw(stub), { code: status.UNAVAILABLE, details: /certificate/ });
});
