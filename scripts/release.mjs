/**
 * `npm run release`: writes all files of a release to `dist-packages/`: the packages, the archives, the image, their
 * bills of materials (CycloneDX), and the checksums. docs/RELEASING.md has the steps before and after.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readFlags } from '@herald/testbed';
import { ownNode, writeArchive } from './archive.mjs';
import { billOfMaterials, withNode } from './bill-of-materials.mjs';
import { packageFolder } from './pack.mjs';

const OUT = 'dist-packages';
const { published, version } = JSON.parse(readFileSync('package.json', 'utf8'));
const usage = 'npm run release -- [--no-image]';
const { values } = readFlags(usage, {
  options: { image: { type: 'boolean', default: true } },
  allowNegative: true,
});

const run = (program, ...args) =>
  execFileSync(program, args, { stdio: ['ignore', 'pipe', 'inherit'], maxBuffer: 2 ** 28 });

rmSync(OUT, { recursive: true, force: true });
run(process.execPath, 'scripts/pack.mjs');
for (const [folder, name] of Object.entries(published)) {
  writeParts(`${name.replace('@', '').replace('/', '-')}-${version}`, partsOf(folder));
}
for (const arch of Object.keys(ownNode.integrity)) {
  await writeArchive(arch, OUT);
  writeParts(`herald-${version}-linux-${arch}`, withNode(partsOf('packages/cli'), ownNode, arch));
}
if (values.image) saveImage();

const files = readdirSync(OUT, { withFileTypes: true }).filter((each) => each.isFile());
const sums = files.map(({ name }) => {
  const sum = createHash('sha256')
    .update(readFileSync(join(OUT, name)))
    .digest('hex');
  return `${sum}  ${name}\n`;
});
writeFileSync(join(OUT, 'SHA256SUMS'), sums.join(''));
console.log(`${OUT}:\n${sums.join('')}`);

function partsOf(source) {
  return billOfMaterials(packageFolder(source));
}

function writeParts(stem, list) {
  writeFileSync(join(OUT, `${stem}.cdx.json`), `${JSON.stringify(list, null, 2)}\n`);
}

/** Saves the image as a file for `docker load`. NODE_IMAGE may name another base image. */
function saveImage() {
  const { NODE_IMAGE: base } = process.env;
  const tag = `herald:${version}`;
  const options = base === undefined ? [] : ['--build-arg', `NODE_IMAGE=${base}`];
  run('docker', 'build', '--tag', tag, ...options, '.');
  run('docker', 'save', '--output', join(OUT, `herald-${version}-image.tar`), tag);
}
