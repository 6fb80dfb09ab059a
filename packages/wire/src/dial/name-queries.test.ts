/** When a late look-up is asked for again. `packages/client/src/slow-names.test.ts` tests its users. */
import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { test, type TestContext } from 'node:test';
import type * as LookUps from './name-queries.ts';

let copies = 0;

/** A copy of the module with a state of its own, a clock that stands still, and queries that the test answers. */
async function start(t: TestContext) {
  const { lookUpOf } = (await import(`./name-queries.ts?${++copies}`)) as typeof LookUps;
  const time = { nowMs: 0 };
  t.mock.method(performance, 'now', () => time.nowMs);
  const queries: ((address: string) => void)[] = [];
  t.mock.method(dns, 'lookup', () => {
    return new Promise((resolve) => queries.push((address) => resolve([{ address }])));
  });
  /** A caller that comes this much later. */
  const ask = (afterMs: number, host = 'etcd.test') => {
    time.nowMs += afterMs;
    return lookUpOf(host).answer;
  };
  const answerOnce = async (): Promise<void> => {
    const answer = ask(0);
    queries.pop()!('10.0.0.9');
    await answer;
  };
  return { answerOnce, ask, queries, time };
}

test('a later caller repairs a lost packet for all callers, each time', async (t) => {
  const { answerOnce, ask, queries, time } = await start(t);
  await answerOnce();
  for (const address of ['10.0.0.1', '10.0.0.2']) {
    const answers = [ask(0), ask(100), ask(300), ask(100)];
    const [lost, repeated, ...more] = queries.splice(0);
    assert.deepEqual(more, []);
    repeated!(address);
    assert.deepEqual((await Promise.all(answers)).flat(), Array(4).fill(address));
    time.nowMs += 5_000;
    lost!(address);
    await new Promise(setImmediate);
  }
});

test('if the first name server is down, a name takes one thread, except when that begins', async (t) => {
  const { answerOnce, ask, queries, time } = await start(t);
  for (const count of [1, 1, 2, 1]) {
    if (count === 2) await answerOnce();
    const answers = [ask(0), ask(1_000), ask(1_000)];
    assert.equal(queries.length, count);
    time.nowMs += 3_000;
    for (const answer of queries.splice(0)) answer('10.0.0.1');
    await Promise.all(answers);
  }
});

test('a name is not asked for twice while both threads are taken', async (t) => {
  const { answerOnce, ask, queries } = await start(t);
  await answerOnce();
  const answers = [ask(0), ask(0, 'other.test'), ask(1_000)];
  assert.equal(queries.length, 2);
  for (const answer of queries) answer('10.0.0.1');
  await Promise.all(answers);
});
