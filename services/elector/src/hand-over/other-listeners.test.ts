/**
 * Which listeners leave the end of the process to Herald. `signals.slow.test.ts` and
 * `scripts/runtimes.slow.test.mjs` have real programs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInThisContext } from 'node:vm';
import { eventually } from '@herald/testbed';
import { whenLeftToHerald } from './other-listeners.ts';

/** No test runner listens for it. */
const signal = 'SIGURG';

const listenerOf = (source: string): (() => void) => runInThisContext(`(${source})`) as () => void;

function isLeftBy(...listeners: readonly (() => void)[]): boolean {
  let isLeft = false;
  whenLeftToHerald(signal, listeners, () => (isLeft = true));
  return isLeft;
}

const actOnlyAlone = [
  `(s) => { if (process.listenerCount(s) === 0) process.kill(process.pid, s); }`,
  `() => process.listeners('SIGTERM').length < 2 && process.exit(143)`,
  // signal-exit 3, minified
  `function(){o(global.process)&&p.listeners(t).length===e.count&&(u(),m("exit",null,t),p.kill(p.pid,t))}`,
];

const ownHandlers = [
  `() => server.close()`,
  `(s) => { log(process.listenerCount(s)); if (isSecond) process.exit(1); cleanUp(); }`,
  `(s) => { if (process.listenerCount(s) > 1) log(); cleanUp(); }`,
  `(s) => { const isShared = process.listenerCount(s) > 1; cleanUp(isShared); }`,
  `(s) => { if (process.listenerCount(s) > 1) log(); server.close(() => process.exit()); }`,
  `async (s) => { await cleanUp(); if (process.listenerCount(s) === 0) process.exit(); }`,
  `() => { if (bus.listenerCount(topic) === 0) process.exit(); drain(); }`,
  `() => { if (process.listenerCount('message') === 0) process.exit(); drain(); }`,
  `function closeAll() { Promise.all([...pools].map(close)); }`,
];

test('P12.6: listeners that act only if they are alone leave the end to Herald', () => {
  assert.ok(isLeftBy());
  for (const source of actOnlyAlone) assert.ok(isLeftBy(listenerOf(source)), source);
});

test("P12.6: a program's own handler ends the process, even if it counts listeners", () => {
  for (const source of ownHandlers) {
    assert.ok(!isLeftBy(...[source, ...actOnlyAlone].map(listenerOf)), source);
  }
});

test('P12.6: a handler that returns unless it is alone gets the signal again, but not after `once`', (t) => {
  const listener = listenerOf(
    `async (s) => { if (process.listenerCount(s) > 1) return; await end(); }`,
  );
  assert.ok(!isLeftBy(listener));
  process.on(signal, listener);
  t.after(() => process.off(signal, listener));
  assert.ok(isLeftBy(listener));
});

test('P12.6: the electors of a minified Herald 0.2 are waited for', async () => {
  const listener = listenerOf(
    `function n(e){let t=process.listenerCount(e)>1;Promise.all([...o].map(c=>c.close())).then(()=>{t||r(e)})}`,
  );
  let ends = 0;
  process.on(signal, listener);
  whenLeftToHerald(signal, [listener], () => ends++);
  process.off(signal, listener);
  assert.equal(ends, 0);
  await eventually('the end is left to Herald', () => ends === 1);
});
