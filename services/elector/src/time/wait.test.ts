import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { untilAborted } from '@herald/wire/wait';
import { processClock } from './clock.ts';
import { Changes } from './wait.ts';

test('a promise is waited for until the signal aborts', async () => {
  const stop = new AbortController();
  assert.equal(await untilAborted(Promise.resolve(5), stop.signal), 5);
  await assert.rejects(untilAborted(Promise.reject(new Error('x')), stop.signal), /x/);
  const never = untilAborted(new Promise<number>(() => {}), stop.signal);
  stop.abort();
  assert.equal(await never, undefined);
});

test('a sleep ends at a change, and leaves neither its timer nor a listener behind', async (t) => {
  const cancel = t.mock.fn();
  t.mock.method(processClock, 'after', () => cancel, { times: 1 });
  const changes = new Changes();
  const { signal } = new AbortController();
  const sleeping = processClock.sleep(60_000, signal, changes);
  changes.notify();
  changes.notify();
  assert.equal(cancel.mock.callCount(), 1);
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
  await sleeping;
});
