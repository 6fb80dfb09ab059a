/** Builds another commit of this repository in a separate folder, without changing this clone. */
import { execFile } from 'node:child_process';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { putEtcdOnPath } from '@herald/testbed';

/** A clone that is built. */
export interface Build {
  readonly name: string;
  readonly folder: string;
}

export const ownBuild: Build = {
  name: 'this build',
  folder: fileURLToPath(new URL('../../..', import.meta.url)),
};

export function programOf({ folder }: Build): string {
  return join(folder, 'packages/cli/bin/herald.js');
}

const timeout = 15 * 60_000;
const run = promisify(execFile);

/** Whether the clone has this commit. A shallow clone may not. */
export async function hasCommit(commit: string): Promise<boolean> {
  const asked = run('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ownBuild.folder });
  return asked.then(
    () => true,
    () => false,
  );
}

/** @param folder An empty folder. */
export async function buildCommit(commit: string, folder: string): Promise<Build> {
  const archive = join(folder, 'sources.tar');
  const from = { cwd: ownBuild.folder, timeout };
  await run('git', ['archive', '--output', archive, commit], from);
  await run('tar', ['-xf', archive], { cwd: folder });
  const lockOf = (clone: string): Promise<string> =>
    readFile(join(clone, 'package-lock.json'), 'utf8');
  if ((await lockOf(folder)) === (await lockOf(ownBuild.folder))) {
    const [ours, theirs] = [ownBuild.folder, folder].map((clone) => join(clone, 'node_modules'));
    await cp(String(ours), String(theirs), { recursive: true, verbatimSymlinks: true });
  }
  await skipTypeCheck(folder);
  // An earlier set-up that finds no etcd on the PATH installs the system's package, or fails.
  await putEtcdOnPath();
  await run(process.execPath, ['scripts/setup.mjs'], { cwd: folder, timeout });
  return { name: commit, folder };
}

/** The first release checks its types in each build. That takes minutes, while today's compiler translates it in seconds. */
async function skipTypeCheck(folder: string): Promise<void> {
  const path = join(folder, 'package.json');
  const manifest = JSON.parse(await readFile(path, 'utf8')) as { scripts: { build: string } };
  const compiler = join(ownBuild.folder, 'node_modules/typescript-native/bin/tsc');
  const translate = `node ${JSON.stringify(compiler)} --build --noCheck`;
  manifest.scripts.build = manifest.scripts.build.replace('tsc -b', () => translate);
  await writeFile(path, JSON.stringify(manifest));
}
