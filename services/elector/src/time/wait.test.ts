import assert from 'node:assert/strict';
import { test } from 'node:test';
import { untilAborted } from './wait.ts';

test('a promise is waited for until the signal aborts', async () => {
  const stop = new AbortController();
  assert.equal(await untilAborted(Promise.resolve(5), stop.signal), 5);
  await assert.rejects(untilAborted(Promise.reject(new Error('x')), stop.signal), /x/);
  const never = untilAborted(new Promise<number>(() => {}), stop.signal);
  stop.abort();
  assert.equal(await never, undefined);
});
