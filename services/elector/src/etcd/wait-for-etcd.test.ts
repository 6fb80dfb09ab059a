import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger } from '@herald/program/log';
import { patienceMs } from '@herald/testbed';
import { waitForEtcd } from './wait-for-etcd.ts';

const opensByReason = {
  'connection refused': () => Promise.reject(new Error('connect ECONNREFUSED 127.0.0.1:1')),
  'no answer yet': () => new Promise<void>(() => undefined),
};

for (const [reason, open] of Object.entries(opensByReason)) {
  test(`an elector that waits for etcd logs the reason within a second: ${reason}`, async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const logger = createLogger({ name: 'test', level: 'fatal' });
    const warn = t.mock.method(logger, 'warn');
    const stop = new AbortController();
    const endpoints = ['http://127.0.0.1:1'];
    const waiting = waitForEtcd(open, {
      endpoints,
      logger,
      waitMs: patienceMs,
      random: () => 0.5,
      signal: stop.signal,
    });
    await new Promise(setImmediate);
    t.mock.timers.tick(999);
    stop.abort();
    await assert.rejects(waiting, { name: 'AbortError' });
    assert.deepEqual(
      warn.mock.calls.map((call) => call.arguments),
      [[{ endpoints, reason }, 'waiting for etcd']],
    );
  });
}

test('"herald dev --etcd-only" is suggested only if nothing listens at the default address', async () => {
  const logger = createLogger({ name: 'test', level: 'fatal' });
  const failure = async (endpoint: string, open: () => Promise<void>): Promise<string> => {
    const options = { logger, waitMs: 50, random: () => 0.5, signal: new AbortController().signal };
    return String(await waitForEtcd(open, { ...options, endpoints: [endpoint] }).catch(String));
  };
  const { 'connection refused': refused, 'no answer yet': hanging } = opensByReason;
  assert.match(await failure('http://127.0.0.1:2379', refused), /herald dev --etcd-only/);
  assert.match(await failure('http://127.0.0.1:2379', hanging), /\(no answer\)$/);
  assert.match(await failure('http://10.0.0.9:2379', refused), /\(connection refused\)$/);
});
