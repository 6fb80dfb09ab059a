/** The two packages as a user gets them: packed, installed from their tarballs, and used as the documents say. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { before, describe, it } from 'node:test';
import { runProgram, startEtcd } from '@herald/testbed';
import { compile, documents, execute, isRun, runPage } from '../../scripts/documents.mjs';
import { project, runsJob, scratch } from '../packaging/installing.mjs';
import { assemblePackage } from '../../scripts/pack.mjs';

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

let tarballs, printed;
before(async () => {
  ({ stdout: printed } = await execute(process.execPath, ['scripts/pack.mjs']));
  const files = readdirSync('dist-packages').filter((name) => name.endsWith('.tgz'));
  assert.equal(files.length, 2);
  const [program, client] = files.map((name) => resolve('dist-packages', name));
  tarballs = { program, client };
});

it('is installed from a copy by the commands that `npm run pack` prints', async () => {
  const cwd = join(scratch, 'as-printed');
  mkdirSync(cwd);
  const env = { ...process.env, npm_config_prefer_offline: 'true', npm_config_audit: 'false' };
  await execute('sh', ['-ec', `npm init --yes\n${printed}`], { cwd, env });
  assert.deepEqual(readJson(join(cwd, 'package.json')).dependencies, {
    '@herald/client': 'file:herald-client.tgz',
    herald: 'file:herald.tgz',
  });
});

describe('a tarball that is installed alone', () => {
  it('has all that the client loads, as ES module and as CommonJS, and depends on gRPC only', async () => {
    const cwd = await project('client', tarballs.client);
    const manifest = readJson(join(cwd, 'node_modules/@herald/client/package.json'));
    assert.deepEqual(Object.keys(manifest.dependencies), [
      '@grpc/grpc-js',
      '@grpc/proto-loader',
      'protobufjs',
    ]);
    const entries = ['@herald/client', '@herald/client/grpc', '@herald/client/testing'];
    const imports = entries.map((entry) => `import '${entry}';`).join('');
    const requires = entries.map((entry) => `require('${entry}');`).join('');
    for (const code of [
      ['--input-type=module', '-e', imports],
      ['-e', requires],
    ]) {
      const { stderr } = await execute(process.execPath, code, { cwd });
      assert.equal(stderr, '');
    }
    const page = readFileSync(join(cwd, 'node_modules/@herald/client/README.md'), 'utf8');
    assert.ok(page.includes(`import { createClient } from '@herald/client';`));
    assert.doesNotMatch(page, /from 'herald/);
  });

  it('has all that the program loads', async () => {
    const cwd = await project('program', tarballs.program);
    const { stdout } = await execute('npx', ['--no', '--', 'herald', '--version'], { cwd });
    assert.match(stdout, /\d+\.\d+\.\d+/);
  });
});

describe('the package under a scope of its own', () => {
  const name = '@example/leader';
  let cwd;
  before(async () => {
    const folder = await assemblePackage('packages/cli', 'dist/scoped', name);
    cwd = await project('scoped', '--install-links', folder);
  });

  it('starts its own electors in `herald dev`', async () => {
    const words = ['dev', '--nodes', '3', '--lose-nodes', 'off', '--once'];
    const { stdout } = await execute(join(cwd, 'node_modules/.bin/herald'), words);
    assert.match(stdout, /elector-\d/);
  });

  it('has a page whose samples import that name, and whose links do not lead out of the package', () => {
    const page = readFileSync(join(cwd, 'node_modules', name, 'README.md'), 'utf8');
    assert.ok(page.includes(`import { createElector } from '${name}';`));
    const { homepage } = readJson('package.json');
    const lastWill = homepage ? `${homepage}/production.html` : 'manual/docs/PRODUCTION.md';
    assert.ok(page.includes(`${lastWill}#last-will`));
    assert.doesNotMatch(page, /\]\(\.|from 'herald/);
  });
});

it('is on the PATH when its tarball is installed globally', async () => {
  const prefix = join(scratch, 'global');
  await execute('npm', ['install', '--global', '--prefix', prefix, tarballs.program]);
  await runsJob(join(prefix, 'bin/herald'));
});

describe('what the documents show, with only the package `herald` installed', () => {
  let home;

  before(async () => {
    const { devDependencies } = readJson('package.json');
    const tools = ['typescript', '@types/node'].map((name) => `${name}@${devDependencies[name]}`);
    const others = [
      '@hono/node-server@2',
      '@opentelemetry/api',
      '@aws-sdk/client-s3@3',
      'pg@8',
      'ws@8',
      '@types/ws@8',
    ];
    const recommended = '@prometheus-io/client@0.16';
    home = await project('documents', tarballs.program, recommended, ...others, ...tools);
    // A CommonJS file imports every entry, so that the compiler reads all declarations.
    const { exports } = readJson(join(home, 'node_modules/herald/package.json'));
    const entries = Object.keys(exports)
      .filter((entry) => JSON.stringify(exports[entry]).includes('"types"'))
      .map((entry) => join('herald', entry));
    const lines = entries.map((entry, index) => `import e${index} = require('${entry}');`);
    writeFileSync(join(home, 'entries.cts'), lines.join('\n'));
  });

  it('compiles with what `tsc --init` writes', () => compile(home, '--skipLibCheck', 'false'));

  it('has its metrics in the registry that the manual recommends', async (t) => {
    const etcd = await startEtcd();
    t.after(() => etcd[Symbol.asyncDispose]());
    const program = `
      import { register } from '@prometheus-io/client';
      import { createElector } from 'herald';
      const place = { etcd: '${etcd.endpoint}', listen: '127.0.0.1:0', insecure: true };
      const elector = await createElector({ elections: ['a'], ...place, metrics: register });
      await elector.election('a').leadership().next();
      console.log(await register.metrics());
      await elector.close();`;
    const words = ['--input-type=module', '-e', program];
    const { stdout } = await execute(process.execPath, words, { cwd: home });
    assert.match(stdout, /^herald_elector_leading\{election="a".*\} 1$/m);
  });

  // Each guide has a network of its own, and mostly waits. The longest go first.
  describe('works', { concurrency: 2 }, () => {
    // These pages share the ports of this machine.
    describe('on one machine', { concurrency: 1 }, () => {
      for (const document of documents.filter((each) => isRun(each) && !each.isGuide)) {
        it(document.path, (t) => runPage(t, home, document));
      }
    });

    const guides = documents.filter(({ isGuide }) => isGuide);
    for (const { path, blocks } of guides.sort((a, b) => b.steps.length - a.steps.length)) {
      it(`as printed, on several machines: ${path}`, async (t) => {
        await runPage(t, home, { path, blocks: blocks.filter(({ on }) => on?.includes('build')) });
        const guide = 'integration-tests/manual/guide.mjs';
        const { exit, stderr } = await runProgram([process.execPath, guide, path, home]);
        assert.equal(exit, 0, stderr);
      });
    }
  });
});
