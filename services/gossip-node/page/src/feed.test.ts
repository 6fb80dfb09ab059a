import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ElectionFacts } from './contract.ts';
import { followNode, renewed } from './feed.ts';

test('a silent stream is replaced although the node answers', async (t) => {
  let nowMs = 1_000;
  let opened = 0;
  class Stream {
    constructor() {
      opened++;
    }
    addEventListener(): void {}
    close(): void {}
  }
  const { EventSource: before } = globalThis;
  globalThis.EventSource = Stream as unknown as typeof EventSource;
  t.mock.method(performance, 'now', () => nowMs);
  t.mock.method(Date, 'now', () => nowMs);
  t.mock.method(globalThis, 'fetch', () => Promise.resolve({ ok: true }));
  t.mock.timers.enable({ apis: ['setInterval'] });
  const stop = followNode(() => undefined);
  for (let second = 0; second < 40; second++) {
    nowMs += 1_000;
    t.mock.timers.tick(1_000);
    await Promise.resolve();
  }
  stop();
  globalThis.EventSource = before;
  assert.equal(opened, 2);
});

test('new leases bring all times of the elections up to date', () => {
  const times = { ageMs: 900, validForMs: 100, sinceMs: 5_000, unheardMs: 900 } as ElectionFacts;
  const leases = [
    [20, 980],
    [1_400, 0],
  ] as const;
  assert.deepEqual(renewed([times, times], leases, 500), [
    { ageMs: 20, validForMs: 980, sinceMs: 5_500 },
    { ageMs: 1_400, validForMs: 0, sinceMs: 5_500, unheardMs: 1_400 },
  ]);
});
