import assert from 'node:assert/strict';
import { test } from 'node:test';
import { matchesFilter } from './test-files.mjs';

const paths = ['packages/cli/src/a.test.ts', 'packages/client/src/deploy/b.test.ts'];
const [cli, client] = paths;
const select = (filter) => paths.filter((path) => matchesFilter(path, filter, paths));

test('the full path of a folder selects only that folder', () => {
  for (const filter of ['packages/cli', 'packages/cli/']) assert.deepEqual(select(filter), [cli]);
});

test('any other filter selects the paths that contain it', () => {
  assert.deepEqual(select('packages/cl'), paths);
  // The repository's own folder `deploy` has no tests.
  for (const filter of ['deploy', '/b.', client]) assert.deepEqual(select(filter), [client]);
});
