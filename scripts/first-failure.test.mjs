import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { readFirstFailure } from './first-failure.mjs';

const program = `
  import assert from 'node:assert';
  import { test } from 'node:test';
  import { eventually } from './packages/testbed/src/eventually.ts';
  test('passes', () => {});
  test('has "timed out" in its title', () => assert.equal(1, 2));
  test('waits', () => eventually('nothing', () => false, { timeoutMs: 1 }));
  test('hangs', { timeout: 1 }, (t) => eventually('nothing', () => false, { signal: t.signal }));
  test('is misspelt', () => misspelt);
`;

test('timeouts and broken edits are told apart from failed assertions', async () => {
  const flags = ['--test-reporter=tap', '--input-type=module', '--eval', program];
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const { stdout } = spawnSync(process.execPath, flags, { encoding: 'utf8', env });
  const lines = stdout.split('\n').values();
  for (const expected of [
    { title: 'has "timed out" in its title', isBroken: false, isTimeout: false },
    { title: 'waits', isBroken: false, isTimeout: true },
    { title: 'hangs', isBroken: false, isTimeout: true },
    { title: 'is misspelt', isBroken: true, isTimeout: false },
    undefined,
  ])
    assert.deepEqual(await readFirstFailure(lines), expected);
});
