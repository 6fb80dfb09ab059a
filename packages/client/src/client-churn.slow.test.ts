/** Clients that are created and closed leak no timers, memory or handles. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { eventually } from '@herald/testbed';
import { createClient } from './create-client.ts';
import { VirtualClock, createTestTier } from './memory/index.ts';
import { startNode } from './test-support/test-node.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

function heapBytes(): number {
  // The second garbage collection frees the objects that the first one finalized.
  collect();
  collect();
  return process.memoryUsage().heapUsed;
}

test('using and closing 10 000 clients leaks no timers or heap memory', async (t) => {
  const clock = new VirtualClock();
  const tier = createTestTier({ election: 'payments', clock });
  tier.elect({ address: 'leader:80' });
  const churn = async (count: number): Promise<number> => {
    for (let index = 0; index < count; index++) {
      await using client = tier.createClient();
      const watch = client.watchLeader();
      await watch.next();
      await client.withLeader(({ epoch }, { signal }) => signal.aborted || epoch);
    }
    tier.network.questions.length = 0;
    await clock.advance(1);
    return heapBytes();
  };
  // A warm-up, so that code is compiled and one-time allocations are done.
  let before = await churn(1_000);
  // A leak in the client shows in every batch, while the platform's own allocations show only in some.
  const growths: number[] = [];
  for (let batch = 0; batch < 4; batch++) {
    const after = await churn(2_500);
    growths.push((after - before) / 2_500);
    before = after;
  }
  t.diagnostic(`heap, bytes a client: ${growths.map((each) => each.toFixed(1)).join(', ')}`);
  // Even the smallest leaked object per client would exceed this.
  assert.ok(Math.min(...growths) < 50, `${growths.join(', ')} bytes a client are left`);
  assert.equal(clock.pendingTimers, 0);
});

test('closed gRPC clients leak no sockets, timers or watches', async () => {
  await using node = await startNode();
  const connections = (): number =>
    process.getActiveResourcesInfo().filter((each) => each === 'TCPSocketWrap').length;
  const timers = (): number =>
    process.getActiveResourcesInfo().filter((each) => each === 'Timeout').length;
  const churn = async (count: number): Promise<void> => {
    for (let index = 0; index < count; index++) {
      await using client = createClient({
        insecure: true,
        seeds: [node.address],
        election: 'payments',
      });
      await client.getLeader();
      const watch = client.watchLeader();
      await watch.next();
    }
  };
  await churn(5);
  await eventually('the first connections to close', () => connections() === 0);
  const timersBefore = timers();
  await churn(100);
  await eventually('all connections to close', () => connections() === 0);
  await eventually('all timers to end', () => timers() <= timersBefore);
  await eventually('the node to see all watches end', () => node.watching() === 0);
});
