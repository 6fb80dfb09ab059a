/** The manual's servers that give the guard a function, each with compression. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { startEtcd, type EtcdServer } from '@herald/testbed';
import { replaceCopies, sampleOf, wholeService } from './samples.ts';

let etcd: EtcdServer;
before(async () => {
  etcd = await startEtcd();
});
after(() => etcd[Symbol.asyncDispose]());

for (const heading of [wholeService, 'Fastify']) {
  test(`P12: copies on ${heading} are replaced without a failed call, and pause for under a second`, async (t) => {
    const pauseMs = await replaceCopies(t, etcd, heading);
    assert.ok(pauseMs < 1_000, `${pauseMs} ms`);
  });
}

test('a service with HTTP, gRPC, a fence and a clean shutdown takes at most 20 lines', () => {
  const lines = sampleOf(wholeService)
    .split('\n')
    .filter((line) => !/^(import (?!.*'herald').*)?$/.test(line));
  assert.ok(lines.length <= 20, `${lines.length} lines`);
});
