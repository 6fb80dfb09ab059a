/** The folder that holds etcd's programs on a machine that has none installed. */
import { mkdir, readdir, rename } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { temporaryFolder } from '../program/temporary-folder.ts';

/**
 * `etcd` is moved into the cache last, so a cache that contains `etcd` is complete. Older versions
 * have no `etcdutl`.
 */
const programs = ['etcdutl', 'etcdctl', 'etcd'];

/**
 * Undefined for a user without a home folder. The name includes the platform, because machines may
 * share a home folder.
 */
export function cacheFolder(env: NodeJS.ProcessEnv): string | undefined {
  const { XDG_CACHE_HOME: named = '', HOME: home = '' } = env;
  const caches = [named, join(home, '.cache')].find((path) => isAbsolute(path));
  return caches && join(caches, 'herald', `etcd-${process.platform}-${process.arch}`);
}

/**
 * Downloads beside the cache, and then renames each program into it. A rename is atomic, so neither an interruption nor
 * a second set-up leaves part of a program there, and no lock is needed.
 *
 * @param download is given an empty folder, and resolves with the folder in it that has the programs
 */
export async function fillCache(
  cache: string,
  download: (scratch: string) => Promise<string>,
): Promise<void> {
  await mkdir(cache, { recursive: true });
  await using scratch = await temporaryFolder('download', cache);
  const unpacked = await download(scratch.path);
  const names = await readdir(unpacked);
  for (const name of programs.filter((program) => names.includes(program))) {
    await rename(join(unpacked, name), join(cache, name));
  }
}
