/** Fixed seeds of `npm run sim -- --scenario electors`. A failure names the command that repeats it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { playGuest, verdictOf } from '@herald/simulator';

import { electorsScenario } from './electors-scenario.ts';

const seedCount = 24;

// In a process of its own, because the test runner's hooks make promises several times slower.
test(`P1, P2, P4, P6, P11: ${seedCount} seeds of random faults break no rule`, async () => {
  const main = fileURLToPath(new URL('main.js', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [
    main,
    '--scenario',
    'electors',
    '--seeds',
    `${seedCount}`,
  ]).catch((error: unknown) => error as { stdout: string });
  assert.deepEqual(stdout.match(/^(broken|replay).*/gm), null);
  assert.ok(stdout.endsWith(`${seedCount} runs, 0 broken\n`), stdout);
});

test('the same seed gives the same run', async () => {
  const play = async (): Promise<string[]> => {
    const story: string[] = [];
    const result = await playGuest('electors', electorsScenario, 2, (atMs, line) =>
      story.push(`${atMs} ${line}`),
    );
    assert.equal(result.broken, undefined, verdictOf(result));
    return story;
  };
  const first = await play();
  assert.ok(first.some((line) => line.includes('FAULT')));
  assert.deepEqual(await play(), first);
});
