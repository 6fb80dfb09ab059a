import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { it } from 'node:test';
import { promisify } from 'node:util';

it('the set-up names the supported systems on plain Windows', async () => {
  const windows = `data:text/javascript,Object.defineProperty(process, 'platform', { value: 'win32' })`;
  const words = ['--import', windows, 'scripts/setup.mjs'];
  // Windows has no program `npm` either, only `npm.cmd`.
  await assert.rejects(promisify(execFile)(process.execPath, words, { env: { PATH: '' } }), {
    code: 1,
    stderr: /^setup: Herald supports Linux and macOS\. On Windows, use WSL\b.*\n$/,
  });
});
