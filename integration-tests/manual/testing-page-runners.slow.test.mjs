/** The sections that take longest: other test runners in docs/TESTING.md, and Herald's own tests in CONTRIBUTING.md. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { eventually, signalGroup, startProgram } from '@herald/testbed';
import { followSection, readerEnvironment, readerProject } from './testing-page.mjs';

const cwd = await readerProject();

const hangingTest = `test('hangs', async () => {
  const { endpoint } = await require('herald/testing').startTestEtcd();
  require('node:fs').mkdirSync(process.env.TMPDIR + '/started-' + new URL(endpoint).port);
  await new Promise((resolve) => setTimeout(resolve, 300_000));
}, 300_000);`;
for (const name of ['a', 'b']) writeFileSync(join(cwd, `hanging-${name}.test.cjs`), hangingTest);

const runners = { Vitest: ['vitest', 'run', '--globals'], Jest: ['jest'] };

for (const [name, [program, ...words]] of Object.entries(runners)) {
  it(`docs/TESTING.md works with ${name}`, () => followSection(name, cwd));

  it(`no etcd of two test files stays behind if ${name} is killed`, async (t) => {
    const TMPDIR = join(cwd, '..', program);
    mkdirSync(TMPDIR);
    const count = (prefix) => readdirSync(TMPDIR).filter((each) => each.startsWith(prefix)).length;
    const command = [`node_modules/.bin/${program}`, ...words, '--maxWorkers=2', 'hanging'];
    const runner = startProgram(command, { cwd, env: { ...readerEnvironment, TMPDIR } });
    t.after(() => signalGroup(runner.pid, 'SIGKILL'));
    await eventually('two etcds', () => count('started-') === 2);
    assert.equal(count('herald-etcd'), 2);
    runner.signal('SIGKILL');
    // The folder of an etcd is deleted after its process is killed.
    await eventually('both to be gone', () => count('herald-etcd') === 0);
  });
}

it('`npm run test:integration` works without Docker, and names its etcd', async () => {
  const variables = { DOCKER_HOST: `unix://${cwd}/no-engine` };
  const output = await followSection('The integration tests', '.', variables);
  assert.match(output, /on etcd 3\.\S+ as a local process \(Docker: .+\)/);
});
