/** Two ways to download etcd's programs. Neither needs root, or writes outside the folder that it is given. */
import { createHash } from 'node:crypto';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../program/run.ts';
import { timeLimit } from '../time-limit.ts';

/** Enough for a package, an archive or an image on a slow connection. */
export const downloadTimeoutMs = 10 * 60_000;

/** The newest 3.6, which has none of the bugs that `herald doctor` knows. */
export const release = 'v3.6.18';
const officialReleaseUrl = `https://github.com/etcd-io/etcd/releases/download/${release}`;

export interface DownloadOptions {
  readonly env: NodeJS.ProcessEnv;
  /** Where the release's files are; default: on GitHub. */
  readonly releaseUrl?: string;
  readonly log?: ((line: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Resolves with the folder in `scratch` that has the programs. */
export type Download = (scratch: string, options: DownloadOptions) => Promise<string>;

/**
 * Disables the system's apt hooks, which would update the system's other caches. The settings go
 * into a file, because a list setting cannot be cleared on the command line.
 */
const aptSettings = `
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
Acquire::Languages "none";
`;

/**
 * Unpacks the packages of Debian or Ubuntu, whose signatures apt checks. It gets package lists of its own, because the
 * system's may be missing or outdated, and are not ours to update.
 */
export const downloadPackages: Download = async (scratch, { env, log, signal }) => {
  const within = { env, signal, cwd: scratch, timeoutMs: downloadTimeoutMs };
  await run(within, 'apt-get', '--version');
  log?.('downloading etcd (apt-get download etcd-server etcd-client)');
  const [settings, lists] = [join(scratch, 'apt.conf'), join(scratch, 'lists')];
  await writeFile(settings, aptSettings);
  await mkdir(join(lists, 'partial'), { recursive: true });
  const own = ['-c', settings, '-o', `Dir::State::Lists=${lists}`, '-o', `Dir::Cache=${scratch}`];
  // Carry on if the update fails. One broken package source makes it fail, although another source
  // may have etcd.
  const updateError = await run(within, 'apt-get', 'update', ...own).then(
    () => undefined,
    (error: unknown) => error,
  );
  await run(within, 'apt-get', 'download', ...own, 'etcd-server', 'etcd-client').catch(
    (error: unknown) => {
      throw updateError ?? error;
    },
  );
  for (const file of (await readdir(scratch)).filter((name) => name.endsWith('.deb'))) {
    await run(within, 'dpkg', '-x', file, 'root');
  }
  return join(scratch, 'root/usr/bin');
};

/** Unpacks etcd's own release. Its list of checksums detects a damaged archive, but not a forged release. */
export const downloadRelease: Download = async (scratch, options) => {
  const { env, log, signal, releaseUrl = officialReleaseUrl } = options;
  const { folder, file } = releaseArchive(process.platform, process.arch);
  log?.(`downloading etcd (${releaseUrl}/${file})`);
  const sums = String(await get(`${releaseUrl}/SHA256SUMS`, options));
  const lines = sums.split('\n').map((line) => line.trim().split(/\s+/));
  const [expected] = lines.find(([, name]) => name === file) ?? [];
  if (expected === undefined) throw new Error(`SHA256SUMS does not list ${file}`);
  const archive = await get(`${releaseUrl}/${file}`, options);
  const actual = createHash('sha256').update(archive).digest('hex');
  if (actual !== expected) throw new Error(`${file} has the checksum ${actual}, not ${expected}`);
  await writeFile(join(scratch, file), archive);
  const within = { env, signal, cwd: scratch, timeoutMs: downloadTimeoutMs };
  if (file.endsWith('.zip')) await run(within, 'unzip', '-q', file);
  else await run(within, 'tar', '--no-same-owner', '-xzf', file);
  return join(scratch, folder);
};

const extensions: Partial<Record<NodeJS.Platform, string>> = { linux: 'tar.gz', darwin: 'zip' };
/** Go's names, where they differ from Node's. */
const architectures: Partial<Record<NodeJS.Architecture, string>> = {
  x64: 'amd64',
  ppc64: 'ppc64le',
};

/** The name of the archive for a machine, and of the folder in it. */
export function releaseArchive(
  platform: NodeJS.Platform,
  arch: NodeJS.Architecture,
): { readonly file: string; readonly folder: string } {
  const extension = extensions[platform];
  if (extension === undefined) {
    throw new Error(`Herald supports Linux, macOS and WSL on Windows, and this is ${platform}`);
  }
  const folder = `etcd-${release}-${platform}-${architectures[arch] ?? arch}`;
  return { file: `${folder}.${extension}`, folder };
}

async function get(url: string, { env, signal }: DownloadOptions): Promise<Buffer> {
  using limit = timeLimit(downloadTimeoutMs, signal);
  try {
    const response = await fetch(url, { signal: limit.signal });
    const body = Buffer.from(await response.arrayBuffer());
    if (!response.ok) throw new Error(`status ${response.status}`);
    return body;
  } catch (error) {
    // "fetch failed" has the reason as its cause.
    const { cause, message } = error as Error;
    const reason = cause instanceof Error ? cause.message : message;
    throw new Error(`${url}: ${reason}${proxyAdvice(env)}`, { cause: error });
  }
}

/** Empty unless `fetch` has ignored a proxy. It names only the variables, because their values may hold passwords. */
function proxyAdvice(env: NodeJS.ProcessEnv): string {
  const names = Object.keys(env).filter((name) => /^(https?|all)_proxy$/i.test(name) && env[name]);
  const isUsed =
    env['NODE_USE_ENV_PROXY'] === '1' && process.allowedNodeEnvironmentFlags.has('--use-env-proxy');
  if (names.length === 0 || isUsed) return '';
  return (
    `. This download does not use the proxy in ${names.join(', ')}. Install etcd as shown below, ` +
    'or download its release with curl and put etcd and etcdctl on the PATH'
  );
}
