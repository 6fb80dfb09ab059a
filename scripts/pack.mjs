/**
 * `npm run pack`: writes the packages that are published to `dist-packages/`, each as one tarball that installs alone.
 * The other packages of this repository that one imports go inside, as `lib/NAME/`; imports of them become relative
 * paths, and what they depend on becomes a dependency of the package.
 *
 * With `--folder` it only writes their folders to `dist/`. `dist/herald/` is what this repository is when npm installs it from git.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { urlOf } from '../site/pages.mjs';
import { bundleLibrary, bundleProgram } from './bundle.mjs';

const OUT = 'dist-packages';

/** What of a package's folder is run, and what of that is not. */
const run = ['bin', 'dist', 'generated'];
const notRun = /\.test\.|\.map$|\.tsbuildinfo$|\/(test-support|testing|simulation|fixtures|stamp)$/;

/** A package of this repository and its entry, where code names them. Inside a tarball no such name is known. */
const ownImports =
  /(?<=(?:from |import |import\(|resolve\()['"])(@herald\/[^/'"]+|herald(?=\/))([^'"]*)/g;

const readManifest = (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
const writeJson = (path, value) => writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`);
/** Folders, and the names that they are published under. */
const { homepage, published, workspaces } = readManifest('.');
const packages = new Map(
  workspaces.map((folder) => {
    const manifest = readManifest(folder);
    return [manifest.name, { folder, manifest }];
  }),
);

/** Writes a package as it is published, with the program or the client in few files, and returns its folder in `out`. */
export async function assemblePackage(source, out = OUT, name = published[source]) {
  const manifest = readManifest(source);
  const folder = resolve(out, basename(manifest.name));
  rmSync(folder, { recursive: true, force: true });
  assemble(manifest, folder);
  writeJson(join(folder, 'package.json'), { ...publishedManifest(manifest), name, homepage });
  // The image is built without documents.
  if (existsSync(join(source, 'README.md'))) {
    writeFileSync(join(folder, 'README.md'), publishedReadme(source, name));
  }
  await (manifest.bin === undefined
    ? bundleLibrary(folder, manifest.exports)
    : bundleProgram(folder));
  return folder;
}

if (import.meta.filename === process.argv[1] && process.argv.includes('--folder')) {
  for (const source of Object.keys(published)) await assemblePackage(source, 'dist');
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

/** A package's page as a registry shows it: samples import the published name, and links lead to the site. */
function publishedReadme(source, name) {
  // In the repository, samples import the client from `herald/client`.
  const inSamples = readManifest(source).name.replace('@', '');
  const imports = new RegExp(`(?<=(?:from|import) ')${inSamples}(?=['/])`, 'g');
  return readFileSync(join(source, 'README.md'), 'utf8')
    .replaceAll(imports, name)
    .replaceAll(/(?<=\]\()\.\.\/[^)]+/g, (link) => {
      return homepage + urlOf(join(source, link)).replace(/(?<!\/)(#|$)/, '.html$1');
    });
}

/** Where a package is in another one's tarball. */
function placeOf(name, within) {
  return name === within ? '' : join('lib', basename(packages.get(name).folder));
}

/** What a package is published with: all that its parts depend on, and `herald` has the client's entries, too. */
function publishedManifest({ scripts, devDependencies, files, ...manifest }) {
  const dependencies = {};
  const parts = [...withImported(manifest.name)].map((name) => packages.get(name).manifest);
  for (const [name, range] of parts.flatMap((part) => Object.entries(part.dependencies ?? {}))) {
    if (packages.has(name)) continue;
    if ((dependencies[name] ??= range) !== range) {
      throw new Error(`${name} is wanted as ${range} and as ${dependencies[name]}`);
    }
  }
  const { exports } = manifest;
  return { ...manifest, exports: { ...exports, ...entriesOfClient(manifest.name) }, dependencies };
}

/** `herald/client` is `@herald/client`, and so on. */
function entriesOfClient(within) {
  const client = '@herald/client';
  if (within === client) return {};
  const { exports } = packages.get(client).manifest;
  const moved = (path) => `./${join(placeOf(client, within), path)}`;
  return Object.fromEntries(
    Object.entries(exports).map(([entry, files]) => [
      `./${join('client', entry)}`,
      Object.fromEntries(Object.entries(files).map(([kind, path]) => [kind, moved(path)])),
    ]),
  );
}

/** The package and all of this repository that it imports, directly or not. */
function withImported(name, found = new Set()) {
  if (!packages.has(name) || found.has(name)) return found;
  found.add(name);
  for (const next of Object.keys(packages.get(name).manifest.dependencies ?? {}))
    withImported(next, found);
  return found;
}
