import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { LeaderAnswer } from '@herald/wire';
import { testElection } from '../test-support/members.ts';
import { Watchers } from './watchers.ts';

/** Creates `Watchers` whose responses are numbered 1, 2, 3 and so on, in the field `validForMs`. */
function setUp() {
  let answers = 0;
  const watchers = new Watchers(() => ({ validForMs: ++answers }) as LeaderAnswer);
  const open = () => {
    const taken: (number | undefined)[] = [];
    const watch = watchers.open(testElection, {}, (answer) => taken.push(answer?.validForMs));
    return { ...watch, taken };
  };
  return { watchers, open };
}

test('a fast reader gets every update, and a slow reader skips to the newest', async () => {
  const { open, watchers } = setUp();
  const [quick, slow] = [open(), open()];
  quick.ready();
  slow.ready();
  await turn();
  for (let change = 0; change < 2; change++) {
    quick.ready();
    watchers.notify(testElection, false);
    await turn();
  }
  assert.deepEqual(quick.taken, [1, 2, 3]);
  assert.deepEqual(slow.taken, [1]);
  slow.ready();
  await turn();
  assert.deepEqual(slow.taken, [1, 4]);
});

test('close() signals the end to open watches, but not to cancelled watches', async () => {
  const { open, watchers } = setUp();
  const [cancelled, ended] = [open(), open()];
  cancelled.ready();
  ended.ready();
  cancelled.cancel();
  cancelled.ready();
  watchers.close();
  await turn();
  assert.deepEqual(cancelled.taken, []);
  assert.deepEqual(ended.taken, [undefined]);
  assert.equal(watchers.size, 0);
});
