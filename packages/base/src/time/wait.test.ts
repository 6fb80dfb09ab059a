import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { abort, firstOf, onAbort, untilAborted } from './wait.ts';

test('an abort calls each callback once, except those that were removed', () => {
  const controller = new AbortController();
  const told: string[] = [];
  const listen = (name: string) => onAbort(controller.signal, () => told.push(name));
  const stops = [listen('a'), listen('b'), listen('a')];
  stops[1]?.();
  abort(controller);
  assert.deepEqual(told, ['a', 'a']);
  abort(controller);
  listen('late')();
  assert.deepEqual(told, ['a', 'a', 'late']);
});

test('onAbort adds only one event listener to a signal, however many callbacks come and go', () => {
  const { signal } = new AbortController();
  for (let round = 0; round < 3; round++) {
    const stops = Array.from({ length: 20 }, () => onAbort(signal, () => undefined));
    assert.equal(getEventListeners(signal, 'abort').length, 1);
    for (const stop of stops) stop();
  }
});

test('waits share one listener, and leave none behind', async () => {
  const { signal } = new AbortController();
  const soon = (then: () => void) => {
    const immediate = setImmediate(then);
    return () => clearImmediate(immediate);
  };
  const waits = [untilAborted(Promise.resolve(1), signal), firstOf([soon], signal)];
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  assert.deepEqual(await Promise.all(waits), [1, undefined]);
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});

test('a promise is waited for until the signal aborts', async () => {
  const stop = new AbortController();
  assert.equal(await untilAborted(Promise.resolve(5), stop.signal), 5);
  await assert.rejects(untilAborted(Promise.reject(new Error('x')), stop.signal), /x/);
  const never = untilAborted(new Promise<number>(() => {}), stop.signal);
  stop.abort();
  assert.equal(await never, undefined);
});
