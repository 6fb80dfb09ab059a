/** Finds the test files, and assigns each to one script in `.ci/`. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * For each script, parts of the paths of its slow tests. The first match decides. `run` has all other files, so none is
 * left out. `.ci/release` calls `.ci/kubernetes`.
 */
const SLOW_TESTS = {
  kubernetes: ['/deploy/kubernetes/'],
  'other-etcd': ['/behind-proxy.'],
  release: [
    '/deploy/systemd/',
    '/compose-1.',
    '/compose-upgrade.',
    '/first-screen.',
    '/upgrade-older.',
    '/earlier-elector.',
    'scripts/from-git.',
    'scripts/projects.',
    'scripts/testing-page-runners.',
    'scripts/node-versions.',
  ],
};

/** These take minutes. They start first, so that none is left to run alone at the end. */
const LONGEST = ['scripts/published.', '/fault-matrix.', '/faults/status/', '/src/day/'];

export const ciScripts = ['run', ...Object.keys(SLOW_TESTS)];

export function ciScriptOf(path) {
  if (!path.includes('.slow.')) return 'run';
  return Object.keys(SLOW_TESTS).find((name) => hasAny(path, SLOW_TESTS[name])) ?? 'run';
}

/** All test files, in the order in which they start. Folders with real processes go first. */
export function testFiles() {
  const { workspaces } = JSON.parse(readFileSync('package.json', 'utf8'));
  const folders = new Set(['integration-tests', 'services/elector', ...workspaces.toReversed()]);
  const isLong = (path) => path.includes('.slow.') && hasAny(path, LONGEST);
  return [...Array.from(folders, (folder) => join(folder, 'src')), 'scripts']
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => join(folder, name)))
    .filter((path) => /\.test\.(ts|mjs)$/.test(path))
    .sort((a, b) => isLong(b) - isLong(a));
}

export function hasAny(path, parts) {
  return parts.some((part) => path.includes(part));
}
