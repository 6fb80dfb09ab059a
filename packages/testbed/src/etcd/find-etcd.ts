/**
 * Finds a real etcd, and downloads one if there is none. It uses the first of these that works: the
 * etcd that HERALD_ETCD names, the program on the PATH, the one in the cache, a download into the
 * cache, a Docker image.
 */
import { delimiter, dirname, join } from 'node:path';
import { run } from '../program/run.ts';
import { TestbedError } from '../testbed-error.ts';
import { readKeys, readStatus } from './ask-etcd.ts';
import {
  downloadPackages,
  downloadRelease,
  downloadTimeoutMs,
  release,
  type Download,
  type DownloadOptions,
} from './download-etcd.ts';
import { cacheFolder, fillCache } from './etcd-cache.ts';

const defaultImage = `gcr.io/etcd-development/etcd:${release}`;

export type EtcdSource =
  /** An etcd that is run by others. It is used, but never stopped. */
  | { readonly kind: 'external'; readonly endpoints: readonly string[]; readonly version: string }
  | { readonly kind: 'binary'; readonly path: string; readonly version: string }
  | { readonly kind: 'docker'; readonly image: string };

interface FindEtcdOptions extends Pick<DownloadOptions, 'releaseUrl'> {
  /**
   * If true, only the local programs `etcd` and `etcdctl` will do, and neither an external etcd nor
   * a container. Tests need this, because they stop, kill and damage the etcd that they use.
   * With `server`, the program `etcd` is enough.
   */
  readonly programs?: boolean | 'server';
  /** Called before each slow step. */
  readonly log?: ((line: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

type FinderOptions = FindEtcdOptions & { readonly env: NodeJS.ProcessEnv };

/** Resolves with an etcd, or with the reason why there is none. */
type EtcdFinder = (search: FinderOptions) => Promise<EtcdSource | string>;

/**
 * @throws TestbedError `unavailable`, with what was tried and how to get an etcd, or `bad-input`.
 */
export async function findEtcd(
  env: NodeJS.ProcessEnv = process.env,
  options: FindEtcdOptions = {},
): Promise<EtcdSource> {
  const search = { ...options, env };
  const isNamed = !options.programs && (env['HERALD_ETCD'] ?? '').trim() !== '';
  if (isNamed) return useEndpoints(search);
  const places: readonly EtcdFinder[] = [
    findOnPath,
    findInCache,
    ...(options.programs ? [] : [findImage]),
  ];
  const reasons: string[] = [];
  for (const look of places) {
    const found = await look(search);
    options.signal?.throwIfAborted();
    if (typeof found !== 'string') return found;
    reasons.push(`  - ${found}`);
  }
  throw new TestbedError('unavailable', [...introduction(options), ...reasons, ...ways].join('\n'));
}

/** Lets this process and its children start `etcd` and `etcdctl` by name, also if they are in the cache. */
export async function putEtcdOnPath(env: NodeJS.ProcessEnv = process.env): Promise<void> {
  const source = await findEtcd(env, { programs: true });
  if (source.kind === 'binary' && dirname(source.path) === cacheFolder(env)) {
    env['PATH'] = [dirname(source.path), env['PATH'] ?? ''].join(delimiter);
  }
}

function introduction({ programs }: FindEtcdOptions): readonly string[] {
  return programs === true
    ? ['The tests need the programs etcd and etcdctl, 3.4 or later:']
    : ['Herald needs etcd, 3.4 or later, and there is none on this machine:'];
}

const ways = [
  'To install it:',
  '  Debian, Ubuntu   sudo apt-get install etcd-server etcd-client',
  '  macOS            brew install etcd',
  'To use one that runs already (not for tests): HERALD_ETCD=http://HOST:2379',
];

async function useEndpoints({ env }: FinderOptions): Promise<EtcdSource> {
  const endpoints = (env['HERALD_ETCD'] ?? '').split(',').map((url) => url.trim());
  const bad = endpoints.find((url) => !/^https?:\/\//.test(url) || !URL.canParse(url));
  if (bad !== undefined) {
    const message = `HERALD_ETCD: must hold URLs such as http://127.0.0.1:2379, got ${bad}`;
    throw new TestbedError('bad-input', message);
  }
  try {
    // One answer is enough, because a cluster with a member down still works.
    await Promise.any(endpoints.map((endpoint) => readKeys(endpoint, 'herald/')));
    const { version } = await Promise.any(endpoints.map((endpoint) => readStatus(endpoint)));
    if (isSupported(version)) return { kind: 'external', endpoints, version };
    throw new Error(`it is etcd ${version}, and Herald needs 3.4 or later`);
  } catch (error) {
    const [cause] = error instanceof AggregateError ? (error.errors as unknown[]) : [error];
    const message =
      `the etcd at ${endpoints.join(', ')} cannot be used; ` +
      'start it, or correct --etcd or HERALD_ETCD';
    throw new TestbedError('unavailable', message, { cause });
  }
}

async function findOnPath(search: FinderOptions): Promise<EtcdSource | string> {
  try {
    const version = await checkPrograms(search);
    const path = (await run(search, 'sh', '-c', 'command -v etcd')).trim();
    return { kind: 'binary', path, version };
  } catch (error) {
    return `on the PATH: ${(error as Error).message}`;
  }
}

const downloads: Readonly<Record<string, Download>> = {
  'apt-get': downloadPackages,
  "etcd's release": downloadRelease,
};

/**
 * Uses the cached programs. Downloads them first if the cache is empty, or its programs do not run.
 */
async function findInCache(given: FinderOptions): Promise<EtcdSource | string> {
  const cache = cacheFolder(given.env);
  if (cache === undefined) return 'no folder to download it to: set HOME or XDG_CACHE_HOME';
  const search = { ...given, programs: true };
  const cached = async (): Promise<EtcdSource> => {
    return {
      kind: 'binary',
      path: join(cache, 'etcd'),
      version: await checkPrograms(search, cache),
    };
  };
  const found = await cached().catch(() => undefined);
  if (found !== undefined) return found;
  const reasons: string[] = [];
  for (const [name, download] of Object.entries(downloads)) {
    search.signal?.throwIfAborted();
    try {
      await fillCache(cache, async (scratch) => {
        const unpacked = await download(scratch, search);
        await checkPrograms(search, unpacked);
        return unpacked;
      });
      return await cached();
    } catch (error) {
      reasons.push(`${name}: ${(error as Error).message}`);
    }
  }
  return [`in ${cache} (XDG_CACHE_HOME moves it):`, ...reasons].join('\n      ');
}

/**
 * Resolves with the version of etcd's programs, if they run and are recent enough.
 *
 * @param folder default: search the PATH
 */
async function checkPrograms(search: FinderOptions, folder = ''): Promise<string> {
  const printed = await run(search, join(folder, 'etcd'), '--version');
  const version = /^etcd Version: (\S+)/m.exec(printed)?.[1] ?? '';
  if (!isSupported(version)) throw new Error(`its etcd is ${version || 'something else'}`);
  if (search.programs === true) await run(search, join(folder, 'etcdctl'), 'version');
  return version;
}

/** Pulls etcd's image if Docker lacks it. Resolves with the reason if there is no Docker or no image. */
export async function findImage(
  search: FinderOptions,
): Promise<Extract<EtcdSource, { kind: 'docker' }> | string> {
  const { ETCD_IMAGE: wanted = '' } = search.env;
  const image = wanted === '' ? defaultImage : wanted;
  try {
    await run(search, 'docker', 'info');
    const images = await run(search, 'docker', 'images', '--quiet', image);
    if (images.trim() === '') {
      search.log?.(`fetching the Docker image ${image}`);
      await run({ ...search, timeoutMs: downloadTimeoutMs }, 'docker', 'pull', '--quiet', image);
    }
    return { kind: 'docker', image };
  } catch (error) {
    return `Docker: ${(error as Error).message}`;
  }
}

/** True for etcd 3.4 and later. Older versions lack flags and calls that the testbed uses. */
function isSupported(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map((part) => Number.parseInt(part, 10));
  return major > 3 || (major === 3 && minor >= 4);
}
