import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import { parseElectionName } from '@herald/core';
import { withSourceStacks } from './test-stacks.mjs';

it('the cause of a failure names its line in the source, even if its stack is read-only', async () => {
  const cause = await Promise.resolve('')
    .then(parseElectionName)
    .catch((error) => error);
  Object.defineProperty(cause, 'stack', { value: cause.stack, writable: false });
  const data = { details: { error: new Error('failed', { cause }) } };
  await withSourceStacks([{ type: 'test:fail', data }]).next();
  const [, path, line] = /\((.+\/core\/src\/.+\.ts):(\d+):/.exec(cause.stack);
  assert.match(readFileSync(path, 'utf8').split('\n')[line - 1], /new \w*Error/);
});
