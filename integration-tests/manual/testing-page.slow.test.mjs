/** The sections of docs/TESTING.md that need nothing but Herald. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { execute } from '../../scripts/documents.mjs';
import { followSection, readerProject } from './testing-page.mjs';

const cwd = await readerProject();

describe('docs/TESTING.md works, with its test files side by side', { concurrency: true }, () => {
  for (const heading of ['node:test', 'Stop and restart etcd']) {
    it(heading, () => followSection(heading, cwd));
  }
});

it('loading herald/testing does not load the code that starts etcd', async () => {
  const code = "require('herald/testing'); Object.keys(require.cache).join('\\n')";
  const { stdout } = await execute('node', ['--input-type=commonjs', '--print', code], { cwd });
  const startsEtcd = (path) => readFileSync(path, 'utf8').includes('--listen-peer-urls');
  assert.deepEqual(stdout.trim().split('\n').filter(startsEtcd), []);
});
