/** Builds another commit of this repository in a separate folder, without changing this clone. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { putEtcdOnPath, temporaryFolder } from '@herald/testbed';
import { linkLibraries } from './link-libraries.ts';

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

/**
 * The options of `startHerald` for a build. The default is this build's bundle, which starts faster than its modules.
 */
export function startingFrom(build: Build): { readonly program?: string } {
  return build === ownBuild ? {} : { program: programOf(build) };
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

/**
 * Each commit is built once. The result is kept beside etcd in the user's cache, without its libraries.
 *
 * @param folder An empty folder.
 */
export async function buildCommit(commit: string, folder: string): Promise<Build> {
  const inFolder = { cwd: folder, timeout };
  const kept = await cacheFileOf(commit);
  const isKept = existsSync(kept);
  await (isKept ? run('tar', ['-xf', kept], inFolder) : unpackSources(commit, folder));
  if (!(await linkLibraries(ownBuild.folder, folder)))
    await run('npm', ['ci', '--ignore-scripts', '--include=dev', '--no-audit'], inFolder);
  if (!isKept) {
    await skipTypeCheck(folder);
    // An earlier set-up that finds no etcd on the PATH installs the system's package, or fails.
    await putEtcdOnPath();
    await run(process.execPath, ['scripts/setup.mjs'], inFolder);
    await keep(folder, kept);
  }
  return { name: commit, folder };
}

/** The name has the commit's hash, because a branch can move. */
async function cacheFileOf(commit: string): Promise<string> {
  const { stdout } = await run('git', ['rev-parse', `${commit}^{commit}`], {
    cwd: ownBuild.folder,
  });
  const { XDG_CACHE_HOME: named = '' } = process.env;
  const caches = isAbsolute(named) ? named : join(homedir(), '.cache');
  return join(caches, 'herald', `build-${stdout.trim()}.tar`);
}

/** A rename is atomic, so neither an interruption nor a second test leaves part of a build in the cache. */
async function keep(folder: string, file: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await using scratch = await temporaryFolder('build', dirname(file));
  const archive = join(scratch.path, 'build.tar');
  await run('tar', ['-cf', archive, '--exclude=node_modules', '.'], { cwd: folder });
  await rename(archive, file);
}

/** Limits the build to the program and the client. All files stay, because the packed manual links to some tests. */
async function unpackSources(commit: string, folder: string): Promise<void> {
  const archive = join(folder, 'sources.tar');
  await run('git', ['archive', '--output', archive, commit], { cwd: ownBuild.folder, timeout });
  await run('tar', ['-xf', archive], { cwd: folder });
  await rm(archive);
  const references = ['cli', 'client', 'lab'].map((name) => ({ path: `./packages/${name}` }));
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify({ files: [], references }));
}

/**
 * The first release checks its types in each build. That takes minutes, while today's compiler translates it in
 * seconds.
 */
async function skipTypeCheck(folder: string): Promise<void> {
  const path = join(folder, 'package.json');
  const manifest = JSON.parse(await readFile(path, 'utf8')) as { scripts: { build: string } };
  const compiler = join(ownBuild.folder, 'node_modules/typescript-native/bin/tsc');
  const translate = `node ${JSON.stringify(compiler)} --build --noCheck`;
  manifest.scripts.build = manifest.scripts.build.replace('tsc -b', () => translate);
  await writeFile(path, JSON.stringify(manifest));
}
