/** The ways to install Herald from its repository, with each version of npm that differs. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { execute } from '../../scripts/documents.mjs';
import { project, runsJob, scratch } from './installing.mjs';

describe('this repository, as npm installs it from git', () => {
  let repository;
  before(async () => {
    repository = join(scratch, 'herald.git');
    await execute('git', ['clone', '--quiet', '--bare', '.', repository]);
  });

  async function hasProgramAndLibraries(cwd) {
    const imports = ['herald', 'herald/client', 'herald/client/testing'];
    const code = imports.map((name) => `import '${name}';`).join('');
    await execute(process.execPath, ['--input-type=module', '-e', code], { cwd });
    await runsJob(join(cwd, 'node_modules/.bin/herald'));
  }

  it('provides the program and both libraries in a project', async () => {
    await hasProgramAndLibraries(await project('from-git', `git+file://${repository}`));
  });

  it('provides the same from the folder of a clone that was never built', async () => {
    const clone = join(scratch, 'clone');
    await execute('git', ['clone', '--quiet', repository, clone]);
    await hasProgramAndLibraries(await project('from-folder', `file:${clone}`));
  });

  it('names the flag that npm 11 needs for a global installation', async () => {
    const npm = join(await project('npm-11', 'npm@11.19.1'), 'node_modules/npm/bin/npm-cli.js');
    const options = ['--global', '--prefix', join(scratch, 'global-with-links')];
    const words = [npm, 'install', ...options, `git+file://${repository}`];
    await assert.rejects(execute(process.execPath, words), /this npm needs --install-links/);
  });

  // npm 11 hands `--global` on to the installation in which it builds the package, which would link to the clone.
  it('installs globally with --install-links', async () => {
    const prefix = join(scratch, 'global-without-links');
    const options = ['--global', '--install-links', '--prefix', prefix];
    await execute('npm', ['install', ...options, `git+file://${repository}`]);
    await runsJob(join(prefix, 'bin/herald'));
  });

  it('installs globally with npm 12', async () => {
    const npm = join(await project('npm-12', 'npm@12'), 'node_modules/npm/bin/npm-cli.js');
    const prefix = join(scratch, 'global-from-git');
    const options = ['--global', '--allow-git=root', '--prefix', prefix];
    await execute('node', [npm, 'install', ...options, `git+file://${repository}`]);
    await runsJob(join(prefix, 'bin/herald'));
  });
});
