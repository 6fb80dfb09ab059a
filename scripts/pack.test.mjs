/** The package `herald`, which `npm test` assembles in `dist/`. `projects.slow.test.mjs` installs it into real projects. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { join } from 'node:path';
import { describe, it } from 'node:test';

const folder = 'dist/herald';
const readJson = (...path) => JSON.parse(readFileSync(join(...path, 'package.json'), 'utf8'));
const [root, published] = [readJson('.'), readJson(folder)];

describe('this repository as a package', () => {
  it('has the entries of the published package', () => {
    for (const field of ['main', 'types', 'typesVersions', 'exports']) {
      const moved = JSON.stringify(root[field]).replaceAll(`./${folder}/`, './');
      assert.deepEqual(JSON.parse(moved), published[field]);
    }
  });

  it('has the dependencies of the published package', () => {
    for (const field of ['dependencies', 'peerDependencies', 'peerDependenciesMeta']) {
      assert.deepEqual(root[field], published[field]);
    }
  });

  it('depends on the versions that its packages ask for', () => {
    for (const { name, dependencies = {} } of root.workspaces.map((each) => readJson(each))) {
      for (const [library, range] of Object.entries(root.dependencies)) {
        assert.equal(dependencies[library] ?? range, range, `${library} in ${name}`);
      }
    }
  });
});

describe('the published library', () => {
  it('gives `import` and `require` the same objects', async () => {
    const require = createRequire(import.meta.url);
    for (const [entry, files] of Object.entries(published.exports)) {
      if (files.import === undefined) continue;
      const imported = await import(`../${folder}/${files.import.default}`);
      const required = require(`../${folder}/${files.default.default}`);
      assert.deepEqual(Object.keys(imported), Object.keys(required).sort(), entry);
      for (const name of Object.keys(imported)) assert.equal(imported[name], required[name], name);
    }
  });

  it('imports only what is installed with it, in its code and its types', () => {
    const library = join(folder, 'library');
    const imported = readdirSync(library, { recursive: true })
      .filter((name) => /\.[jt]s$/.test(name))
      .map((name) => readFileSync(join(library, name), 'utf8').replace(/^\s*(\*|\/\/).*/gm, ''))
      .flatMap((text) => [
        ...text.matchAll(/(?:^(?:import|export) .*from |import\(|require\()['"]([^.'"][^'"]*)/gm),
      ])
      .filter(([, name]) => !isBuiltin(name))
      .map(([, name]) => /^(@[^/]+\/)?[^/]+/.exec(name)[0]);
    const installed = Object.keys({ ...published.dependencies, ...published.peerDependencies });
    assert.deepEqual([...new Set(imported)].sort(), installed.sort());
  });

  it('has the licences of the libraries that are built in', () => {
    const notices = readFileSync(join(folder, 'library/LICENSES.txt'), 'utf8');
    for (const name of ['etcd3', 'croner', '@grpc/reflection', 'grpc-health-check', 'pino']) {
      assert.match(notices, new RegExp(`^${name} \\d`, 'm'));
    }
  });
});
