/**
 * Finds a real etcd, and brings one where there is none. It takes the first that can be had: the one that
 * HERALD_ETCD names, the program `etcd`, the system's package (as root), a Docker image.
 */
import { run } from '../program/run.ts';
import { TestbedError } from '../testbed-error.ts';
import { readKeys, readStatus } from './ask-etcd.ts';

const defaultImage = 'gcr.io/etcd-development/etcd:v3.6.6';
/** For a package or an image on a slow line. */
const downloadTimeoutMs = 10 * 60_000;

export type EtcdSource =
  /** Somebody else runs it. It is used, and never stopped. */
  | { readonly kind: 'external'; readonly endpoints: readonly string[]; readonly version: string }
  | { readonly kind: 'binary'; readonly path: string; readonly version: string }
  | { readonly kind: 'docker'; readonly image: string };

export interface FindEtcdOptions {
  /** Only the programs `etcd` and `etcdctl` will do: tests stop, kill and damage the etcd that they use. */
  readonly programs?: boolean;
  /** Told before something is done that takes long. */
  readonly log?: ((line: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

type FinderOptions = FindEtcdOptions & { readonly env: NodeJS.ProcessEnv };

/** Resolves with an etcd, or with why there is none. */
type EtcdFinder = (search: FinderOptions) => Promise<EtcdSource | string>;

/** @throws TestbedError `unavailable` that says what was tried and how to get an etcd; `bad-input`. */
export async function findEtcd(
  env: NodeJS.ProcessEnv = process.env,
  options: FindEtcdOptions = {},
): Promise<EtcdSource> {
  const search = { ...options, env };
  const isNamed = options.programs !== true && (env['HERALD_ETCD'] ?? '').trim() !== '';
  if (isNamed) return useEndpoints(search);
  const places: readonly EtcdFinder[] = options.programs
    ? [findProgram, installPackage]
    : [findProgram, installPackage, findImage];
  const reasons: string[] = [];
  for (const look of places) {
    const found = await look(search);
    options.signal?.throwIfAborted();
    if (typeof found !== 'string') return found;
    reasons.push(`  - ${found}`);
  }
  throw new TestbedError('unavailable', [...introduction(options), ...reasons, ...ways].join('\n'));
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
    // One that answers is enough: a cluster with a member down still works.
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

async function findProgram(search: FinderOptions): Promise<EtcdSource | string> {
  try {
    const version = /^etcd Version: (\S+)/m.exec(await run(search, 'etcd', '--version'))?.[1] ?? '';
    if (!isSupported(version)) return `the etcd on the PATH is ${version || 'something else'}`;
    if (search.programs === true) await run(search, 'etcdctl', 'version');
    const path = (await run(search, 'sh', '-c', 'command -v etcd')).trim();
    return { kind: 'binary', path, version };
  } catch (error) {
    return `on the PATH: ${(error as Error).message}`;
  }
}

/** Debian's package also starts a service, which nobody asked for: it is stopped. */
const installScript = `
had_etcd=$(command -v etcd)
apt-get update --quiet
apt-get satisfy --yes --quiet --no-install-recommends --option DPkg::Lock::Timeout=120 \\
  'etcd-server (>= 3.4)' 'etcd-client (>= 3.4)' || exit 1
if [ -n "$had_etcd" ]; then exit 0
elif [ -d /run/systemd/system ]; then systemctl disable --now etcd
elif [ -x /etc/init.d/etcd ]; then service etcd stop; update-rc.d etcd disable
fi
exit 0
`;

async function installPackage(search: FinderOptions): Promise<EtcdSource | string> {
  if (process.getuid?.() !== 0) return 'apt-get: only root can install packages';
  try {
    await run(search, 'apt-get', '--version');
    search.log?.('installing etcd (apt-get install etcd-server etcd-client)');
    const env = { ...search.env, DEBIAN_FRONTEND: 'noninteractive', LC_ALL: 'C' };
    await run({ ...search, env, timeoutMs: downloadTimeoutMs }, 'sh', '-c', installScript);
  } catch (error) {
    return `apt-get: ${(error as Error).message}`;
  }
  return findProgram(search);
}

async function findImage(search: FinderOptions): Promise<EtcdSource | string> {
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

/** True from 3.4 on: older ones lack flags and calls that are used here. */
function isSupported(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map((part) => Number.parseInt(part, 10));
  return major > 3 || (major === 3 && minor >= 4);
}
