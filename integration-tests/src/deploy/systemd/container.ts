/**
 * A machine with a real systemd, booted by `systemd-nspawn`. It has the host's `/usr` read-only, and everything else of
 * its own, so nothing that it installs reaches the host.
 */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, readFile, rmdir, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { eventually, startProgram, type Machine, type Program } from '@herald/testbed';
import { ownBuild } from '../earlier-build.ts';
import { runTool, whyMissing } from '../tools.ts';

/** Why such machines cannot be booted here, or undefined if they can. */
export async function whyNoContainers(): Promise<string | undefined> {
  if (process.getuid?.() !== 0) return 'NOT RUN, since only root can boot systemd';
  return (
    (await whyMissing('systemd-nspawn', '--version')) ??
    (await whyMissing('unshare', '--net', '--mount', '--pid', '--fork', 'true'))
  );
}

/** Joins the control groups before `--`, and becomes the command after it. */
const joinScript =
  'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs" || exit; shift; done; shift; exec "$@"';
const variables = [
  'PATH=/usr/local/bin:/usr/sbin:/usr/bin',
  'HOME=/root',
  'npm_config_prefix=/usr/local',
  'npm_config_offline=true',
  'npm_config_audit=false',
  'npm_config_update_notifier=false',
];

export class Container implements AsyncDisposable {
  readonly machine: Machine;
  /** Its files, as the test sees them. */
  readonly root: string;
  readonly #home: string;
  #cgroups: readonly string[] = [];
  #nspawn: Program | undefined;
  #init = 0;

  /** @param home The folder that is mounted read-only as `/home/operator`, where scripts start. */
  constructor(machine: Machine, root: string, home: string) {
    this.machine = machine;
    this.root = root;
    this.#home = home;
  }

  /** Writes the files of a new machine, which has Node and npm. */
  async create(): Promise<void> {
    const at = (path: string): string => join(this.root, path);
    for (const folder of ['usr', 'etc/systemd/system', 'local/bin'])
      await mkdir(at(folder), { recursive: true });
    for (const name of ['bin', 'sbin', 'lib', 'lib64']) await symlink(`usr/${name}`, at(name));
    for (const name of ['node', 'npm'])
      await symlink(`/opt/node/bin/${name}`, at(`local/bin/${name}`));
    await symlink('/dev/null', at('etc/systemd/system/console-getty.service'));
    await copyFile('/etc/os-release', at('etc/os-release'));
    await writeFile(at('etc/machine-id'), `${randomUUID().replaceAll('-', '')}\n`);
    await writeFile(at('etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
    await writeFile(at('etc/group'), 'root:x:0:\n');
  }

  async boot(): Promise<void> {
    const { name } = this.machine;
    this.#cgroups = await createCgroups(`herald-systemd-${process.pid}-${name}`);
    const nspawn = startProgram([
      ...['sh', '-c', joinScript, 'sh', ...this.#cgroups, '--'],
      // If the test is killed, the end of this namespace takes the whole machine along.
      ...['unshare', '--pid', '--kill-child', '--mount-proc'],
      ...['systemd-nspawn', '--boot', `--directory=${this.root}`, `--machine=${name}`],
      ...['--register=no', '--keep-unit', '--link-journal=no', '--console=pipe'],
      ...['--resolv-conf=off', '--timezone=off', `--network-namespace-path=/run/netns/${name}`],
      ...['--bind-ro=/usr', `--bind=${this.root}/local:/usr/local`],
      `--bind-ro=${dirname(dirname(process.execPath))}:/opt/node`,
      `--bind-ro=${join(ownBuild.folder, 'node_modules')}:/node_modules`,
      `--bind-ro=${this.#home}:/home/operator`,
      'systemd.unit=multi-user.target',
    ]);
    this.#nspawn = nspawn;
    await eventually(`${name} to boot`, async () => {
      if (!nspawn.isRunning) throw new Error(`${name} did not boot: ${nspawn.stderr}`);
      this.#init = await firstChildOf(await firstChildOf(nspawn.pid));
      // Until it is systemd, that process may still see the files of the host.
      const command = await readFile(`/proc/${this.#init}/comm`, 'utf8').catch(() => '');
      return command === 'systemd\n' && this.succeeds('systemctl is-active multi-user.target');
    });
  }

  /** Runs a script as root, and resolves with its output. The first command that fails ends it. */
  async run(script: string): Promise<string> {
    const enter = [`--target=${this.#init}`, '--all', 'env', '-i', '--chdir=/home/operator'];
    return (await runTool('nsenter', [...enter, ...variables, 'bash', '-ec', script])).trim();
  }

  succeeds(script: string): Promise<boolean> {
    return this.run(script).then(
      () => true,
      () => false,
    );
  }

  /** Ends all its processes at once, as a power failure does. It can boot again. */
  async powerOff(): Promise<void> {
    this.#init = 0;
    await this.#nspawn?.kill();
    for (const folder of this.#cgroups) {
      await eventually(`${folder} to be empty`, () => removeCgroup(folder));
    }
    this.#cgroups = [];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.powerOff();
  }
}

/** The pid of the first child process, or 0 if there is none. */
async function firstChildOf(pid: number): Promise<number> {
  const children = await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8').catch(() => '');
  return Number(children.split(' ', 1)[0]);
}

/** A control group below ours in each hierarchy, because systemd takes over the one in which it starts. */
async function createCgroups(name: string): Promise<readonly string[]> {
  const lines = (await readFile('/proc/self/cgroup', 'utf8')).trim().split('\n');
  const folders = lines.flatMap((line) => {
    const [, controllers = '', path = ''] = line.split(':');
    // A new cpuset has no processors, and systemd does not manage those of version 1.
    if (controllers.includes('cpuset')) return [];
    const unified = lines.length === 1 ? '' : 'unified';
    return join('/sys/fs/cgroup', controllers.replace('name=', '') || unified, path, name);
  });
  for (const folder of folders) {
    await removeAbandoned(dirname(folder));
    await mkdir(folder);
  }
  return folders;
}

/** A test that was killed leaves its control groups behind, empty. */
async function removeAbandoned(parent: string): Promise<void> {
  for (const name of await readdir(parent)) {
    const [, pid] = /^herald-systemd-(\d+)-/.exec(name) ?? [];
    if (pid !== undefined && !existsSync(`/proc/${pid}`)) await removeCgroup(join(parent, name));
  }
}

/** Returns false if the control group still has processes. */
async function removeCgroup(folder: string): Promise<boolean> {
  try {
    for (const entry of await readdir(folder, { withFileTypes: true })) {
      if (entry.isDirectory()) await removeCgroup(join(folder, entry.name));
    }
    await rmdir(folder);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EBUSY') return false;
    throw error;
  }
}
