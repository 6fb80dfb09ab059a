/** Which listeners leave the end of the process to Herald. `signals.slow.test.ts` has real programs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { whenLeftToHerald } from './other-listeners.ts';

/** No test runner listens for it. */
const signal = 'SIGURG';

/** Emits the signal to listeners that were added with `once`. Returns whether they have left the end to Herald by now. */
async function emitTo(...listeners: (() => unknown)[]): Promise<() => Promise<boolean>> {
  let isLeft = false;
  process.once(signal, () => whenLeftToHerald(signal, listeners, () => (isLeft = true)));
  for (const listener of listeners) process.once(signal, listener);
  setImmediate(() => process.emit(signal, signal));
  await turn();
  return () => turn().then(() => isLeft);
}

const counts = (): number => process.listenerCount(signal) + process.listeners(signal).length;

for (const [title, listeners, isLeft] of [
  [
    'listeners that count leave the end to Herald',
    [counts, () => process.rawListeners(signal)],
    true,
  ],
  ['a handler that does not count ends the process itself', [() => undefined], false],
  ['a count of other events is no count', [() => process.listenerCount('exit')], false],
  ['a listener that counts twice does not speak for another', [counts, () => undefined], false],
  [
    'a handler that removes a listener has not counted',
    [() => process.on(signal, counts).off(signal, counts)],
    false,
  ],
] as const) {
  test(`P12.6: ${title}`, async () => {
    assert.equal(await (await emitTo(...listeners))(), isLeft);
    assert.ok(!Object.hasOwn(process, 'listeners'), 'the process is as it was');
    assert.equal(typeof new Error().stack, 'string');
  });
}

test('P12.6: the clean-up of a handler that counts the listeners is waited for', async () => {
  let finish = (): void => undefined;
  const cleanUp = new Promise<void>((resolve) => (finish = resolve));
  const isLeft = await emitTo(async () => {
    counts();
    await cleanUp;
  });
  assert.equal(await isLeft(), false);
  finish();
  assert.equal(await isLeft(), true);
});
