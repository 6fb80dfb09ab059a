import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import * as grpc from '@grpc/grpc-js';
import { patienceMs } from '@herald/testbed';
import { deadlineIn, startWorld } from '../test-support/tickets.ts';
import { leaderChannel } from './leader-channel.ts';

function loadSecondCopy(): typeof grpc {
  const require = createRequire(import.meta.url);
  for (const path of Object.keys(require.cache)) {
    if (path.includes('grpc-js')) Reflect.deleteProperty(require.cache, path);
  }
  return require('@grpc/grpc-js') as typeof grpc;
}

for (const waitForReady of [false, true]) {
  test(`a stub from a second copy of grpc-js fails with advice to deduplicate (waitForReady: ${waitForReady})`, async (t) => {
    await using world = startWorld();
    const { Client, credentials } = loadSecondCopy();
    assert.notEqual(Client, grpc.Client);
    const { target, options } = leaderChannel(world.client, { waitForReady });
    const stub = new Client(target, credentials.createInsecure(), options);
    t.after(() => {
      stub.close();
    });
    const same = (bytes: Buffer): Buffer => bytes;
    const error = await new Promise<grpc.ServiceError | null>((resolve) => {
      const deadline = deadlineIn(patienceMs);
      stub.makeUnaryRequest('/a/b', same, same, Buffer.alloc(0), { deadline }, resolve);
    });
    assert.equal(error?.code, grpc.status.UNAVAILABLE);
    assert.match(error.details, /another copy of @grpc\/grpc-js.*npm dedupe/);
  });
}
