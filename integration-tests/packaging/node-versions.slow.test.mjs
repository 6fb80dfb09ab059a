/** Runs the tests of the published packages on the oldest supported Node and on the newest. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { execute } from '../../scripts/documents.mjs';

const { engines } = JSON.parse(readFileSync('package.json', 'utf8'));
const versions = { oldest: `${engines.node.replace('>=', '')}.0`, newest: 'latest' };

const folders = ['core', 'wire', 'member', 'client', 'program'].map((name) => `packages/${name}`);

const [undici] = /(?<=npm install )undici@\d+/.exec(
  readFileSync('docs/reference/client-fetch.md', 'utf8'),
);
const dispatch = `
  const server = require('node:http').createServer((_, answer) => answer.end('ok'));
  server.listen(0, '127.0.0.1', async () => {
    const dispatcher = new (require('undici').Agent)();
    const response = await fetch('http://127.0.0.1:' + server.address().port, { dispatcher });
    process.stdout.write(await response.text(), () => process.exit());
  });`;

describe('tests of what is published', async () => {
  const { path: home } = await temporaryFolder('herald-node');

  before(async () => {
    writeFileSync(join(home, 'package.json'), '{}');
    const name = `node-${process.platform}-${process.arch}`;
    const wanted = Object.entries(versions).map(([as, version]) => `${as}@npm:${name}@${version}`);
    const words = ['install', '--prefer-offline', '--no-audit', ...wanted, undici];
    await execute('npm', words, { cwd: home });
  });

  for (const [name, version] of Object.entries(versions)) {
    it(`${undici}, which the client's README advises, is a dispatcher for the ${name} Node`, async () => {
      const node = join(home, 'node_modules', name, 'bin/node');
      assert.equal((await execute(node, ['-e', dispatch], { cwd: home })).stdout, 'ok');
    });

    it(`pass on the ${name} Node, ${version}`, async (t) => {
      const node = join(home, 'node_modules', name, 'bin/node');
      const { stdout: found } = await execute(node, ['--version']);
      // `npm test` runs these files on the Node that runs this test.
      if (found.trim() === process.version) return t.skip('npm test has run on this Node');
      // With this variable set, the nested runner would report to the outer one.
      const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
      const options = { env, maxBuffer: 2 ** 28 };
      const words = ['scripts/test.mjs', '--except', '.timing.', ...folders];
      const { stdout } = await execute(node, words, options).catch((error) =>
        assert.fail(/failing tests:[^]*/.exec(error.stdout)?.[0] ?? error),
      );
      assert.match(stdout, /^. fail 0$/m);
    });
  }
});
