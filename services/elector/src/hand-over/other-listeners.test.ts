/**
 * Which listeners leave the end of the process to Herald. `signals.slow.test.ts` and
 * `integration-tests/packaging/runtimes.slow.test.mjs` have real programs.
 */
import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { runInThisContext } from 'node:vm';
import { eventually } from '@herald/testbed';
import { whenLeftToHerald } from './other-listeners.ts';

/** No test runner listens for it. */
const signal = 'SIGURG';
afterEach(() => process.removeAllListeners(signal));

/** Raises the signal for listeners with these sources, and completes the hand-over. They get a `process` that cannot end. */
async function raise(how: 'on' | 'once', ...sources: readonly string[]) {
  const seen = { outcome: 'stays', calls: [] as string[], finish: (): void => undefined };
  const act = (name: string) => (): void => void seen.calls.push(name);
  const finished = new Promise<void>((resolve) => (seen.finish = resolve));
  const scope = {
    process: Object.create(process, {
      exit: { value: act('exit') },
      kill: { value: act('kill') },
    }) as unknown,
    log: act('log'),
    cleanUp: act('cleanUp'),
    finished,
    state: {},
  };
  for (const source of sources) {
    const create = runInThisContext(`({ ${Object.keys(scope).join()} }) => (${source})`) as (
      given: typeof scope,
    ) => () => void;
    process[how](signal, create(scope));
  }
  const own = (): void => {
    const handedOver = nextTurn()
      .then(nextTurn)
      .then(() => void process.off(signal, own));
    whenLeftToHerald(signal, own, handedOver, {
      onLeft: (emit) => {
        seen.outcome = 'left';
        emit();
      },
      onDoubt: () => (seen.outcome = 'doubted'),
    });
  };
  process.prependListener(signal, own).emit(signal, signal);
  await nextTurn().then(nextTurn).then(nextTurn);
  return seen;
}

const actOnlyAlone = [
  `(s) => { log(); if (process.listenerCount(s) === 1) process.kill(process.pid, s); }`,
  `() => process.listeners('SIGURG').length < 2 && process.exit(143)`,
  `function(e){process.listenerCount(e)>1||cleanUp(()=>process.exit(0))}`,
  `(s) => { const count = process.listenerCount(s); if (count === 1) cleanUp(); }`,
  `((s) => { if (process.listenerCount(s) === 1) cleanUp(); }).bind(null)`,
  `async (s) => { // Why\n /* and how */ if (process.listenerCount(s) > 1) return; await cleanUp(); }`,
  // signal-exit 3, minified
  `function(t){log(),process.listeners(t).length===(state.count??1)&&(log("exit",null,t),process.kill(0,t))}`,
];

const ownHandlers = [
  `() => cleanUp()`,
  `() => undefined`,
  `() => { state.isStopping = true; }`,
  `() => { if (state.listenerCount?.('order') === 0) process.exit(); cleanUp(); }`,
  `function closeAll() { Promise.all([...[]].map(cleanUp)); }`,
];

const countingHandlers = [
  `(s) => { log(process.listenerCount(s)); if (state.isSecond) process.exit(1); cleanUp(); }`,
  `(s) => { if (process.listenerCount(s) > 1) log(); cleanUp(); }`,
  `(s) => { state.isShared = process.listenerCount(s) > 1; }`,
  `((s) => { state.isShared = process.listenerCount(s) > 1; }).bind(null)`,
  `(s) => { if (process.listenerCount(s) > 1) log(); cleanUp(() => process.exit()); }`,
  `async (s) => { await finished; if (process.listenerCount(s) === 0) process.exit(); }`,
  `() => { if (process.listenerCount('message') > 9) process.exit(); cleanUp(); }`,
];

test('P12.6: without other listeners, the end is left to Herald', async () => {
  assert.equal((await raise('on')).outcome, 'left');
});

for (const source of actOnlyAlone) {
  test(`P12.6: acts once, after the hand-over: ${source}`, async () => {
    const { outcome, calls } = await raise('on', source);
    assert.equal(outcome, 'left');
    assert.equal(calls.filter((call) => call !== 'log').length, 1);
  });
}

for (const source of ownHandlers) {
  test(`P12.6: ends the process itself, without a warning: ${source}`, async () => {
    assert.equal((await raise('once', source)).outcome, 'stays');
    assert.equal((await raise('on', source, ...actOnlyAlone)).outcome, 'stays');
  });
}

for (const source of countingHandlers) {
  test(`P12.6: ends the process itself, though it counts listeners: ${source}`, async () => {
    assert.equal((await raise('on', source, ...actOnlyAlone)).outcome, 'doubted');
  });
}

test('P12.6: a dry run has no effect, and leaves the process as it was', async () => {
  const before = [Reflect.ownKeys(globalThis), Reflect.ownKeys(process)];
  assert.deepEqual((await raise('on', `() => cleanUp()`)).calls, ['cleanUp']);
  assert.deepEqual([Reflect.ownKeys(globalThis), Reflect.ownKeys(process)], before);
  assert.equal(process.listenerCount(signal), 1);
});

test('P12.6: after `once`, a listener is called again only if it has done nothing', async () => {
  for (const [limit, outcome] of [
    [0, 'left'],
    [1, 'doubted'],
  ] as const) {
    const source = `(s) => { if (process.listenerCount(s) > ${limit}) return; cleanUp(); }`;
    const seen = await raise('once', source);
    assert.deepEqual([seen.outcome, seen.calls], [outcome, ['cleanUp']]);
  }
});

test("P12.6: the clean-up of Prisma's hook is waited for, and runs once", async () => {
  const seen = await raise(
    'once',
    `async n=>{cleanUp();await finished;log(),state&&process.listenerCount(n)===0&&process.exit(n)}`,
  );
  assert.equal(seen.outcome, 'stays');
  seen.finish();
  await eventually('the end is left to Herald', () => seen.outcome === 'left');
  assert.deepEqual(seen.calls, ['cleanUp', 'log', 'exit']);
});

test('P12.6: the electors of a minified Herald 0.2 are waited for', async () => {
  const seen = await raise(
    'on',
    `function n(e){let t=process.listenerCount(e)>1;Promise.all([...[]].map(c=>c.close())).then(()=>{t||log(e)})}`,
  );
  assert.equal(seen.outcome, 'stays');
  process.removeAllListeners(signal);
  await eventually('the end is left to Herald', () => seen.outcome === 'left');
});
