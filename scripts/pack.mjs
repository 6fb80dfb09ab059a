/**
 * `npm run pack`: writes the packages that are published to `dist-packages/`, each as one tarball that installs alone.
 * The other packages of this repository that one imports are copied into it, as `lib/NAME/`, and imports of them become
 * relative paths. Then `library/` and `program/` are bundled from these modules, and replace them. The `dependencies` of
 * the root `package.json` and optional peers stay outside the library. All other libraries are built in.
 *
 * With `--folder` it only writes their folders to `dist/`. `dist/herald/` is what this repository is when npm installs it from git.
 *
 * The program is bundled with all its libraries. Node takes longer to find and link a module than to run it. Refused: a
 * single executable, minifying, compile caches: none is faster.
 *
 * The library installs only gRPC, and has `etcd3` and the others built in. An installed `etcd3` can get a different
 * grpc-js from Herald's. Refused: installing them, although their fixes would then need no release of Herald.
 *
 * OpenTelemetry and stubs have separate entry points. So do the test tools, but the main entry still exports some of
 * them. Programs should not load them by accident, and old imports must keep working.
 *
 * The client does not import `packages/program`, and `createElector` only its small entries, such as `clock` and
 * `embedding`. Its main entry brings the command line and its libraries.
 */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { withOutsideLinks } from '../site/pages.mjs';
import { buildIfOutdated, packageStep } from './build-step.mjs';
import { bundleLibrary, bundleProgram } from './bundle.mjs';
import { withManual } from './manual.mjs';

const OUT = 'dist-packages';

/** The folders of a package that are needed at run time, and the files in them that are not. */
const run = ['bin', 'dist', 'generated'];
const notRun = /\.test\.|\.map$|\.tsbuildinfo$|\/(test-support|simulation|stamp)$/;

/**
 * Matches imports of this repository's packages. They must be rewritten, because these names do not resolve inside a
 * tarball.
 */
const ownImports =
  /(?<=(?:from |import |import\(|resolve\()['"])(@herald\/[^/'"]+|herald(?=\/))([^'"]*)/g;

const readManifest = (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
const mapValues = (object, map) =>
  Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value)]));
const only = (keys, object) =>
  Object.fromEntries(Object.entries(object).filter(([key]) => keys.includes(key)));
const writeJson = (path, value) => writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`);
/** Folders, and the names that they are published under. */
const { dependencies, homepage, published, workspaces } = readManifest('.');
const packages = new Map(
  workspaces.map((folder) => {
    const manifest = readManifest(folder);
    return [manifest.name, { folder, manifest }];
  }),
);

/**
 * Writes a package as it is published, and returns its folder in `out`.
 *
 * @param out a folder of this repository, from which the bundler finds `node_modules`
 */
export async function assemblePackage(source, out = OUT, name = published[source]) {
  const manifest = readManifest(source);
  const folder = resolve(out, basename(manifest.name));
  rmSync(folder, { recursive: true, force: true });
  assemble(manifest, folder);
  // The image is built without documents.
  if (existsSync(join(source, 'README.md'))) {
    writeFileSync(join(folder, 'README.md'), publishedReadme(source, name, folder));
  }
  const entries = libraryEntries(manifest);
  const peers = optionalPeers(manifest);
  const [imported] = await Promise.all([
    bundleLibrary(folder, entries, Object.keys({ ...dependencies, ...peers })),
    manifest.bin && bundleProgram(folder, Object.keys(dependencies)),
  ]);
  removeModules(folder);
  if (manifest.bin) {
    mkdirSync(join(folder, 'dist'), { recursive: true });
    writeFileSync(join(folder, 'dist/main.js'), "import '../program/main.js';\n");
  }
  writeJson(join(folder, 'package.json'), {
    ...publishedManifest(manifest, Object.keys(entries)),
    name,
    homepage,
    dependencies: only(imported, dependencies),
    peerDependencies: peers,
    peerDependenciesMeta: mapValues(peers, () => ({ optional: true })),
  });
  return folder;
}

if (import.meta.filename === process.argv[1] && process.argv.includes('--folder')) {
  for (const source of Object.keys(published)) {
    const step = packageStep(basename(readManifest(source).name));
    await buildIfOutdated(step, () => assemblePackage(source, 'dist'));
  }
} else if (import.meta.filename === process.argv[1]) {
  rmSync(OUT, { recursive: true, force: true });
  for (const source of Object.keys(published)) {
    const folder = await assemblePackage(source);
    const args = ['pack', folder, '--pack-destination', OUT, '--loglevel=error'];
    const file = execFileSync('npm', args, { encoding: 'utf8' }).trim();
    console.log(`npm install ${resolve(OUT, file)}`);
  }
}

function assemble({ name: packageName }, folder) {
  const names = withImported(packageName);
  for (const name of names) {
    const { folder: from, manifest } = packages.get(name);
    const place = join(folder, placeOf(name, packageName));
    for (const part of run.filter((part) => existsSync(join(from, part)))) {
      const filter = (path) => !notRun.test(path);
      cpSync(join(from, part), join(place, part), { recursive: true, filter });
    }
    const { version, type } = manifest;
    writeFileSync(join(place, 'package.json'), JSON.stringify({ name, version, type }));
  }
  cpSync('LICENSE', join(folder, 'LICENSE'));

  for (const name of readdirSync(folder, { recursive: true })) {
    if (!/\.(js|d\.ts)$/.test(name)) continue;
    const path = join(folder, name);
    const text = readFileSync(path, 'utf8')
      .replace(/^\/\/# sourceMappingURL=.*\n?/m, '')
      .replace(ownImports, (_, imported, entry) => {
        const exported = packages.get(imported).manifest.exports[`.${entry}`];
        const file = exported.default ?? exported;
        const target = relative(dirname(name), join(placeOf(imported, packageName), file));
        return target.startsWith('.') ? target : `./${target}`;
      });
    writeFileSync(path, text);
  }
}

/** Removes the modules from an assembled package, which leaves the page and the proto files. */
function removeModules(folder) {
  const isModule = (name) =>
    /(\.js|\.d\.ts|\.bin|package\.json)$/.test(name) && !name.includes('/static/');
  const prune = (path) => {
    for (const each of readdirSync(path, { withFileTypes: true })) {
      const inner = join(path, each.name);
      if (each.isDirectory()) prune(inner);
      else if (isModule(relative(folder, inner))) rmSync(inner);
    }
    if (readdirSync(path).length === 0) rmSync(path, { recursive: true });
  };
  for (const part of ['dist', 'lib']) prune(join(folder, part));
}

/** A package's README. Its samples import the published name, and its links lead to the site or else into the package. */
function publishedReadme(source, name, folder) {
  // In the repository, samples import the client from `herald/client`.
  const inSamples = readManifest(source).name.replace('@', '');
  const imports = new RegExp(`(?<=(?:from|import) ')${inSamples}(?=['/])`, 'g');
  const page = readFileSync(join(source, 'README.md'), 'utf8').replaceAll(imports, name);
  if (homepage === undefined) return withManual(page, source, folder);
  return withOutsideLinks(page, source, homepage);
}

/** Where a package is in another one's tarball. */
function placeOf(name, within) {
  return name === within ? '' : join('lib', basename(packages.get(name).folder));
}

/** `main`, `types` and `typesVersions` are for tools that ignore `exports`, such as TypeScript with `module: commonjs`. */
function publishedManifest({ scripts, devDependencies, files, exports, ...manifest }, entries) {
  const inner = entries.filter((name) => name !== 'index');
  const conditions = (name) => ({
    import: { types: `./library/${name}.d.mts`, default: `./library/${name}.mjs` },
    default: { types: `./library/${name}.d.ts`, default: `./library/${name}.js` },
  });
  return {
    ...manifest,
    main: './library/index.js',
    types: './library/index.d.ts',
    typesVersions: {
      '*': Object.fromEntries(inner.map((name) => [name, [`./library/${name}.d.ts`]])),
    },
    exports: {
      ...exports,
      '.': conditions('index'),
      ...Object.fromEntries(inner.map((name) => [`./${name}`, conditions(name)])),
      './package.json': './package.json',
    },
  };
}

/** The `exports` that have types, as `index`, `testing` and so on. `herald/client` is `@herald/client`. */
function libraryEntries({ name: within }) {
  const entriesOf = (name, prefix) =>
    Object.entries(packages.get(name).manifest.exports)
      .filter(([, files]) => files.types !== undefined)
      .map(([entry, files]) => [
        join(prefix, entry).replace(/^\.$/, 'index'),
        mapValues(files, (path) => join(placeOf(name, within), path)),
      ]);
  const client = '@herald/client';
  const ofClient = within === client ? [] : entriesOf(client, 'client');
  return Object.fromEntries([...entriesOf(within, ''), ...ofClient]);
}

/** Optional peer dependencies, which users install for some entries. */
function optionalPeers({ name }) {
  const parts = [...withImported(name)].map((part) => packages.get(part).manifest);
  return Object.assign({}, ...parts.map((part) => part.peerDependencies));
}

/** The package and all of this repository that it imports, directly or not. */
function withImported(name, found = new Set()) {
  if (!packages.has(name) || found.has(name)) return found;
  found.add(name);
  for (const next of Object.keys(packages.get(name).manifest.dependencies ?? {}))
    withImported(next, found);
  return found;
}
