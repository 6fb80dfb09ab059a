/**
 * A package's bill of materials (CycloneDX): the libraries that are bundled into it, and those that are installed with
 * it, in the versions that it was tested with.
 *
 * Refused: `npm sbom --omit=dev`, which leaves out each library that a development tool uses too, and those of the web
 * UI.
 */
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));
const refOf = ({ name, version }) => `${name}@${version}`;

/** The installed libraries, by their folders. */
const locked = new Map(
  Object.entries(readJson('package-lock.json').packages)
    .filter(([path, { link }]) => path.includes('node_modules/') && link !== true)
    .map(([path, entry]) => [path, { name: path.split('node_modules/').at(-1), path, ...entry }]),
);

/** @param folder a package as `assemblePackage` writes it */
export function billOfMaterials(folder) {
  const manifest = { ...readJson(join(folder, 'package.json')), path: '.' };
  const direct = dependenciesOf(manifest);
  const installed = new Set(direct);
  for (const library of installed) for (const each of dependenciesOf(library)) installed.add(each);
  const bundled = bundledIn(folder);
  const required = [...bundled, ...installed];
  const peers = Object.keys(manifest.peerDependencies).map((name) => resolve(name, '.'));
  const shipped = new Map([...peers, ...required].map((each) => [refOf(each), each]));
  const libraries = [...shipped.keys()].sort().map((ref) => shipped.get(ref));
  const edges = (from, to) => ({
    ref: refOf(from),
    dependsOn: [...new Set(to.map(refOf))].filter((ref) => shipped.has(ref)),
  });
  return {
    $schema: 'http://cyclonedx.org/schema/bom-1.5.schema.json',
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    serialNumber: `urn:uuid:${randomUUID()}`,
    version: 1,
    metadata: {
      timestamp: new Date().toISOString(),
      lifecycles: [{ phase: 'build' }],
      tools: [{ vendor: 'Herald', name: 'npm run release', version: manifest.version }],
      component: componentOf(manifest, 'required'),
    },
    components: libraries.map((each) =>
      componentOf(each, required.includes(each) ? 'required' : 'optional'),
    ),
    dependencies: [
      edges(manifest, [...direct, ...peers, ...bundled]),
      ...libraries.map((each) => edges(each, dependenciesOf(each))),
    ],
  };
}

/** The files in which the bundlers list what they have built in, and the heading of a library there. */
const notices = {
  'LICENSES.txt': /(?:^|\n-{80}\n\n)(\S+) (\d\S*), /g,
  'licenses.md': /^## (\S+) - (\d\S*)/gm,
};

function bundledIn(folder) {
  const files = readdirSync(folder, { recursive: true });
  return Object.entries(notices).flatMap(([ending, heading]) =>
    files
      .filter((file) => file.endsWith(ending))
      .flatMap((file) => [...readFileSync(join(folder, file), 'utf8').matchAll(heading)])
      .map(([, name, version]) => lockedAs(refOf({ name, version }))),
  );
}

function lockedAs(ref) {
  const library = [...locked.values()].find((each) => refOf(each) === ref);
  if (library === undefined)
    throw new Error(`${ref} is bundled, but not in package-lock.json: run "npm ci"`);
  return library;
}

function dependenciesOf({ dependencies, optionalDependencies, path }) {
  return Object.keys({ ...dependencies, ...optionalDependencies }).map((name) =>
    resolve(name, path),
  );
}

/** Looks in each folder above, as Node does. */
function resolve(name, from) {
  const library = locked.get(join(from, 'node_modules', name));
  if (library !== undefined) return library;
  if (from === '.') throw new Error(`${name} is required, but not in package-lock.json`);
  return resolve(name, dirname(from));
}

function componentOf({ integrity, license, name, path, resolved, version }, scope) {
  return {
    'bom-ref': refOf({ name, version }),
    type: 'library',
    name,
    version,
    scope,
    purl: `pkg:npm/${name.replace('@', '%40')}@${version}`,
    properties: [{ name: 'cdx:npm:package:path', value: path }],
    externalReferences: resolved === undefined ? [] : [{ type: 'distribution', url: resolved }],
    hashes: integrity && [hashOf(integrity)],
    licenses: license && [
      license.includes(' ') ? { expression: license } : { license: { id: license } },
    ],
  };
}

function hashOf(integrity) {
  const [, bits, digest] = /^sha(\d+)-(\S+)/.exec(integrity);
  return { alg: `SHA-${bits}`, content: Buffer.from(digest, 'base64').toString('hex') };
}

/** Adds the Node of an archive, as `archive-node.json` pins it. */
export function withNode(bill, { integrity, libatomic, version }, arch) {
  const ref = refOf({ name: 'node', version });
  const node = {
    'bom-ref': ref,
    type: 'application',
    name: 'node',
    version,
    purl: `pkg:npm/node-linux-${arch}@${version}`,
    // Scanners know the advisories of Node by this name.
    cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
    hashes: [hashOf(integrity[arch])],
    licenses: [{ license: { id: 'MIT' } }],
  };
  const library = {
    'bom-ref': refOf({ name: 'libatomic', version: libatomic.version }),
    type: 'library',
    name: 'libatomic',
    version: libatomic.version,
    purl: `pkg:conda/libgcc@${libatomic.version}?channel=conda-forge`,
    hashes: [{ alg: 'SHA-256', content: libatomic[arch].sha256 }],
    licenses: [{ expression: 'GPL-3.0-only WITH GCC-exception-3.1' }],
  };
  const [own, ...others] = bill.dependencies;
  const dependsOn = [...own.dependsOn, ref, library['bom-ref']];
  return {
    ...bill,
    components: [...bill.components, node, library],
    dependencies: [{ ...own, dependsOn }, ...others],
  };
}
