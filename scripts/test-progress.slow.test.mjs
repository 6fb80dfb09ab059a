import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { runProgram, temporaryFolder } from '@herald/testbed';

it('a quiet run shows progress and each kind of failure, and names no test that passed', async () => {
  const { path: cwd } = await temporaryFolder('herald-progress');
  const sources = {
    '0.test.mjs': `it('is fine and talks', () => console.error('this is fine'));`,
    'a.test.mjs': `describe('suite', () => {
      it('is fine', () => {});
      it('is broken', () => { throw new Error('the wrong value'); });
    });`,
    'b.test.mjs': `describe('hooked', () => {
      before(() => { throw new Error('no set-up'); });
      it('is not reached', () => {});
    });`,
    'c.test.mjs': `throw new Error('does not load');`,
    'd.test.mjs': `it('throws later', () => void setTimeout(() => { throw new Error('too late'); }));`,
  };
  for (const [name, source] of Object.entries(sources)) {
    writeFileSync(join(cwd, name), `import { before, describe, it } from 'node:test';\n${source}`);
  }
  const runner = `
    import { Readable } from 'node:stream';
    import { run } from 'node:test';
    import { spec } from 'node:test/reporters';
    import { withoutPasses } from ${JSON.stringify(import.meta.resolve('./test-progress.mjs'))};
    const events = run({ files: ${JSON.stringify(Object.keys(sources))} });
    Readable.from(withoutPasses(events, { fileCount: 5, everyMs: 0 })).compose(new spec()).pipe(process.stdout);`;
  writeFileSync(join(cwd, 'runner.mjs'), runner);
  const { stdout } = await runProgram([process.execPath, 'runner.mjs'], { cwd, env: {} });
  for (const text of ['is broken', 'the wrong value', 'no set-up', 'does not load', 'too late']) {
    assert.ok(stdout.includes(text), `${text} is missing in:\n${stdout}`);
  }
  assert.match(stdout, /5 of 5 files are reported: 3 tests passed, 2 failed/);
  assert.doesNotMatch(stdout, /is fine/);
});
