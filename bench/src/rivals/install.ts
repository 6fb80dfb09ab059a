/** Installs a rival and its client into the user's cache. Packages of the system are left to the user. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { runProgram, TestbedError } from '@herald/testbed';
import { clientFolder, clientVersions, type ClientName } from './recipes/clients.ts';
import { zookeeperClassPath } from './stores.ts';
import type { RecipeName } from './systems.ts';

const caches = process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache');

export const cache = join(caches, 'herald', 'rivals');

/**
 * Resolves with the name and version of the recipe's server, unless that is etcd.
 *
 * @throws TestbedError `unavailable`
 */
export async function install(recipe: RecipeName): Promise<string | undefined> {
  mkdirSync(cache, { recursive: true });
  if (recipe !== 'herald') await installClient('undici');
  switch (recipe) {
    case 'herald':
    case 'etcd3':
      return undefined;
    case 'consul':
      await installClient('consul');
      return `Consul ${await installServer('consul', 'consul=1.7.3')}`;
    case 'kubernetes':
      await installClient('@kubernetes/client-node');
      return `Kubernetes ${await installServer('kube-apiserver', 'kubernetes-server=1.34.3')}`;
    case 'zookeeper': {
      await installClient('node-zookeeper-client');
      const main = 'org.apache.zookeeper.version.VersionInfoMain';
      const words = ['java', '-cp', zookeeperClassPath, main];
      return `ZooKeeper ${versionIn(await outputOf(words, "Java and Debian's libzookeeper-java"))}`;
    }
  }
}

async function installClient(name: ClientName): Promise<void> {
  const pinned = `${name}@${clientVersions[name]}`;
  const words = ['npm', 'install', '--ignore-scripts', '--no-audit', pinned];
  await installOnce(clientFolder(cache, name), words, `${pinned} from npm`);
}

/** Prefers a program on the PATH, so that other versions can be measured. Resolves with the version. */
async function installServer(program: string, pinned: string): Promise<string> {
  if ((await runProgram([program, '--version'])).exit !== 0) {
    const folder = join(cache, pinned.replace('=', '-'));
    const words = ['micromamba', 'create', '--yes', '--quiet', '--channel=conda-forge', pinned];
    await installOnce(folder, words, `${program} or micromamba on the PATH`);
    process.env['PATH'] = [process.env['PATH'], join(folder, 'bin')].join(delimiter);
  }
  return versionIn(await outputOf([program, '--version'], program));
}

async function installOnce(folder: string, words: string[], needs: string): Promise<void> {
  const marker = join(folder, 'installed');
  if (existsSync(marker)) return;
  await outputOf([...words, '--prefix', folder], needs);
  writeFileSync(marker, '');
}

async function outputOf(words: readonly string[], needs: string): Promise<string> {
  const { exit, stdout, stderr } = await runProgram(words);
  if (exit !== 0) throw new TestbedError('unavailable', `it needs ${needs}\n${stderr}`);
  return stdout;
}

function versionIn(output: string): string {
  return /\d+\.\d+\.\d+/.exec(output)?.[0] ?? 'of an unknown version';
}
