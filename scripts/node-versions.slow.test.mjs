/** Runs the tests of the published packages on the oldest supported Node and on the newest. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { execute } from './documents.mjs';

const { engines } = JSON.parse(readFileSync('package.json', 'utf8'));
const versions = { oldest: `${engines.node.replace('>=', '')}.0`, newest: 'latest' };

const files = ['core', 'wire', 'member', 'client', 'program']
  .map((name) => `packages/${name}/dist`)
  .flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => join(folder, name)))
  .filter((path) => path.endsWith('.test.js') && !/\.(slow|timing)\./.test(path));

describe('tests of what is published', () => {
  const home = mkdtempSync(join(tmpdir(), 'herald-node-'));
  after(() => rmSync(home, { recursive: true, force: true }));

  before(async () => {
    writeFileSync(join(home, 'package.json'), '{}');
    const name = `node-${process.platform}-${process.arch}`;
    const wanted = Object.entries(versions).map(([as, version]) => `${as}@npm:${name}@${version}`);
    await execute('npm', ['install', '--prefer-offline', '--no-audit', ...wanted], { cwd: home });
  });

  for (const [name, version] of Object.entries(versions)) {
    it(`pass on the ${name} Node, ${version}`, async () => {
      const node = join(home, 'node_modules', name, 'bin/node');
      // With this variable set, the nested runner would report to the outer one.
      const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
      const options = { env, maxBuffer: 2 ** 28 };
      // This reporter repeats the failures at its end.
      const words = ['--test', '--test-reporter=spec', ...files];
      const { stdout } = await execute(node, words, options).catch((error) =>
        assert.fail(/failing tests:[^]*/.exec(error.stdout)?.[0] ?? error),
      );
      assert.match(stdout, /^. fail 0$/m);
    });
  }
});
