import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { eventually, temporaryFolder } from '@herald/testbed';
import { buildIfOutdated, isUpToDate } from './build-step.mjs';

/** A step that copies `in/` to `out/`, and has run once. */
async function builtStep() {
  const { path: home } = await temporaryFolder('herald-step');
  const at = (path) => join(home, path);
  fs.mkdirSync(at('in/deep'), { recursive: true });
  fs.writeFileSync(at('in/deep/a'), 'one');
  fs.utimesSync(at('in/deep/a'), 1, 1);
  const step = { inputs: [at('in')], output: at('out'), stamp: at('stamp') };
  const copy = async () => fs.cpSync(at('in'), at('out'), { recursive: true });
  await buildIfOutdated(step, copy);
  return { at, step, copy };
}

const changes = {
  'a new input': (at) => fs.writeFileSync(at('in/b'), ''),
  'a renamed input': (at) => fs.renameSync(at('in/deep'), at('in/other')),
  'a removed input': (at) => fs.rmSync(at('in/deep/a')),
  'a removed output': (at) => fs.rmSync(at('out/deep/a')),
  'an edit that keeps the size and the modification time': (at) => {
    const path = at('in/deep/a');
    const { ctimeMs } = fs.statSync(path);
    return eventually("the file system's clock to advance", () => {
      fs.writeFileSync(path, 'two');
      fs.utimesSync(path, 1, 1);
      return fs.statSync(path).ctimeMs !== ctimeMs;
    });
  },
};

for (const [name, change] of Object.entries(changes)) {
  it(`a step is skipped until there is ${name}`, async () => {
    const { at, step, copy } = await builtStep();
    await buildIfOutdated(step, () => assert.fail('nothing has changed'));
    await change(at);
    assert.equal(isUpToDate(step), false);
    await buildIfOutdated(step, copy);
    const list = (folder) => fs.readdirSync(at(folder), { recursive: true });
    assert.deepEqual(list('out'), list('in'));
  });
}

it('a step stays outdated if it fails, or if an input changes while it runs', async () => {
  const { at, step } = await builtStep();
  fs.writeFileSync(at('in/b'), '');
  await assert.rejects(buildIfOutdated(step, () => Promise.reject(new Error('failed'))));
  assert.equal(isUpToDate(step), false);
  await buildIfOutdated(step, async () => fs.writeFileSync(at('in/c'), ''));
  assert.equal(isUpToDate(step), false);
});
