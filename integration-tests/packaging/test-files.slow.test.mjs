/** CI leaves no test file out. This is not a fast test, because those also pass outside a git clone. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import { ciScripts, testFiles } from '../../scripts/test-files.mjs';

it('the runner finds every test file of the repository', () => {
  const tracked = execFileSync('git', ['ls-files'], { encoding: 'utf8' }).match(
    /^.*\.test\.[cm]?[jt]sx?$/gm,
  );
  const found = new Set(testFiles());
  // The tests of docs/TESTING.md run these samples in a project of their own.
  const isSample = (path) => path.startsWith('examples/testing/');
  assert.deepEqual(
    tracked.filter((path) => !found.has(path) && !isSample(path)),
    [],
  );
});

it('each script of CI runs all of its files, and the workflows reach each script', () => {
  const has = (path, line) => assert.match(readFileSync(path, 'utf8'), line);
  has('.ci/run', /^step npm test -- --ci run$/m);
  for (const name of ciScripts)
    has(`.ci/${name}`, new RegExp(`^[^#\\n]*npm test -- --slow --ci ${name}\\)?$`, 'm'));
  has('.ci/release', /^step \.ci\/kubernetes$/m);
  has('.github/workflows/ci.yml', /'\["run"\]'[^]*'\["release", "other-etcd", "mutations"\]'/);
  has(
    '.github/workflows/release.yml',
    /"run", "release", "other-etcd", "mutations"[^]*needs: checks/,
  );
});
