/**
 * Hosts in a test's own network, on which programs run as they do in production: not as root, with only PATH and HOME,
 * in a folder that they cannot write. As on Debian, a host's own name means 127.0.1.1 to it.
 *
 * A host has its own /etc, /dev/shm and home, and shares all other files with the test. Its files are in the network's
 * private /run, so they end with the test.
 */
import { mkdir, readdir, readlink, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { OwnNetwork } from '../network/own-network.ts';
import { startProgram } from '../program/program.ts';
import { run } from '../program/run.ts';
import { clockVariables } from './clock.ts';
import { Host } from './host.ts';
import { findUser } from './user.ts';

export type { CommandOptions, Host } from './host.ts';

const addressRange = '10.0.0.0/8';
const root = '/run/testbed';
const folders = {
  programs: `${root}/bin`,
  realEtc: `${root}/etc`,
  unwritable: `${root}/unwritable`,
  hosts: `${root}/hosts`,
} as const;
const searchPath = `${folders.programs}:/usr/local/bin:/usr/bin:/bin`;
/** Each host writes these files of /etc itself, or starts without them. */
const ownEtcNames = ['hosts', 'hostname', 'herald'];

/** Holds a host's namespaces open. libfaketime leaves files in /dev/shm if its program is killed. */
const bootScript = `
set -e
hostname "$1"
mount --bind "$2" /etc
mount -t tmpfs testbed /dev/shm
echo up
exec sleep infinity`;

interface HostOptions {
  /** Any address that starts with `10.`. Default: the network's next one. */
  readonly address?: string;
  /** How far its wall clock is ahead, or behind if negative. Needs `faketime`. */
  readonly clockAheadSeconds?: number;
}

/** Call it once. The hosts get this process's `node`, and the programs of etcd that are on the PATH. */
export async function openHosts(network: OwnNetwork): Promise<Hosts> {
  // The hosts' user must be able to read what the test writes for it.
  process.umask(0o022);
  for (const folder of Object.values(folders)) await mkdir(folder, { recursive: true });
  await run({}, 'chmod', '555', folders.unwritable);
  await run({}, 'mount', '--rbind', '/etc', folders.realEtc);
  await mountProgram('node', process.execPath);
  const etcd = await run(
    {},
    'sh',
    '-c',
    'for each in etcd etcdctl etcdutl; do command -v $each; done; :',
  );
  for (const file of etcd.split('\n').filter(Boolean)) await mountProgram(basename(file), file);
  await network.addRoute(addressRange);
  return new Hosts(network);
}

/** A link would not do, because the user may be unable to enter the program's folder. */
async function mountProgram(name: string, file: string): Promise<void> {
  const target = join(folders.programs, name);
  await writeFile(target, '');
  await run({}, 'mount', '--bind', file, target);
}

export class Hosts {
  readonly network: OwnNetwork;
  readonly #user = findUser();

  constructor(network: OwnNetwork) {
    this.network = network;
  }

  /** Puts a Node script on the PATH of all hosts. */
  async install(name: string, script: string): Promise<void> {
    const quoted = `'${script.replaceAll("'", String.raw`'\''`)}'`;
    const text = `#!/bin/sh\nexec node ${quoted} "$@"\n`;
    await writeFile(join(folders.programs, name), text, { mode: 0o755 });
  }

  /** Adds a host, which the test and all other machines can look up by its name. */
  async add(name: string, { address, clockAheadSeconds = 0 }: HostOptions = {}): Promise<Host> {
    const machine = await this.network.machine(name);
    if (address !== undefined) {
      await machine.move(address);
      this.network.name(name, address);
    }
    await machine.ip('route', 'add', addressRange, 'dev', 'eth0');

    const folder = join(folders.hosts, name);
    const [etc, home] = [join(folder, 'etc'), join(folder, 'home')];
    const { become, owner } = this.#user;
    await mkdir(home, { recursive: true });
    await run({}, 'chown', owner, home);
    await mirrorEtc(etc);
    await writeFile(join(etc, 'hostname'), `${name}\n`);
    this.network.addHostsFile(join(etc, 'hosts'), new Map([[name, ['127.0.1.1']]]));

    const boot = ['unshare', '--uts', '--mount', 'sh', '-c', bootScript, 'sh', name, etc];
    const holder = startProgram(boot, { name: `host ${name}`, on: machine });
    await holder.logged('up');
    holder.unref();

    const variables = {
      PATH: searchPath,
      HOME: home,
      ...(await clockVariables(clockAheadSeconds)),
    };
    const enterAsRoot = ['nsenter', `--target=${holder.pid}`, '--net', '--uts', '--mount'];
    const enter = [
      ...[
        ...enterAsRoot,
        ...become,
        'env',
        '--ignore-environment',
        `--chdir=${folders.unwritable}`,
      ],
      ...Object.entries(variables).map(([variable, value]) => `${variable}=${value}`),
    ];
    return new Host({ machine, folder, owner, enter, enterAsRoot });
  }
}

/** Fills a folder with links into the real /etc. Without root, an overlay fails if a file there is a mount. */
async function mirrorEtc(folder: string): Promise<void> {
  await mkdir(folder);
  const entries = await readdir(folders.realEtc, { withFileTypes: true });
  for (const entry of entries.filter(({ name }) => !ownEtcNames.includes(name))) {
    const real = join(folders.realEtc, entry.name);
    // A relative link has to start from /etc.
    await symlink(entry.isSymbolicLink() ? await readlink(real) : real, join(folder, entry.name));
  }
}
