/** Skips a step of the build if neither its inputs nor its output have changed since it last succeeded. */
import { createHash } from 'node:crypto';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';

/**
 * @typedef {object} BuildStep
 * @property {string[]} inputs files and folders that the step reads
 * @property {string} output the folder that it writes
 * @property {string} stamp the file that records the last success
 */

/** Names that are left out inside a folder. npm's record of the installation stands for `node_modules`. */
const ignored = /^(node_modules|\.git)$|\.tsbuildinfo$/;
const installation = 'node_modules/.package-lock.json';

/** The step that assembles a package in `dist/`. Any file may be an input, because its manual follows links. */
export function packageStep(name) {
  const inputs = readdirSync('.').filter(
    (each) => !ignored.test(each) && !/^dist(-packages)?$/.test(each),
  );
  return { inputs, output: `dist/${name}`, stamp: `dist/stamps/${name}` };
}

/** @param {BuildStep} step */
export function isUpToDate({ inputs, output, stamp }) {
  return (
    existsSync(stamp) && readFileSync(stamp, 'utf8') === fingerprint(inputs) + fingerprint([output])
  );
}

/**
 * @param {BuildStep} step
 * @param {() => Promise<unknown>} build
 */
export async function buildIfOutdated(step, build) {
  if (isUpToDate(step)) return;
  // Taken first, so that an edit during the build counts as a change.
  const ofInputs = fingerprint(step.inputs);
  rmSync(step.output, { recursive: true, force: true });
  await build();
  mkdirSync(dirname(step.stamp), { recursive: true });
  writeFileSync(step.stamp, ofInputs + fingerprint([step.output]));
}

/** Uses each file's change time, which `cp -p` and `tar` cannot set back as they do the modification time. */
function fingerprint(paths) {
  const hash = createHash('sha256');
  const add = (path) => {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats?.isDirectory()) {
      for (const name of readdirSync(path)) if (!ignored.test(name)) add(`${path}/${name}`);
    } else hash.update(`${path} ${stats?.size} ${stats?.ctimeMs}\n`);
  };
  for (const path of [...paths, installation]) add(path);
  return hash.digest('hex');
}
