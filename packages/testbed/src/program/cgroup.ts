/**
 * A cgroup with a CPU quota, like that of a container. It is created below the cgroup of this
 * process, whose own settings are not changed. Source: the kernel's
 * Documentation/scheduler/sched-bwc.rst and admin-guide/cgroup-v2.rst.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readFile, rmdir, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { eventually } from '../eventually.ts';
import { watchOver } from './watchdog.ts';

interface Cgroup {
  readonly version: 1 | 2;
  readonly path: string;
}

export interface CpuQuota {
  /** CPU time in each period. */
  readonly runMs: number;
  readonly periodMs: number;
}

/**
 * The errors for a user without permission, a read-only mount, and a controller that is not
 * enabled.
 */
const refusals = new Set(['EACCES', 'EPERM', 'EROFS', 'ENOENT', 'ENOTSUP', 'EBUSY', 'EINVAL']);

/** The cgroup that governs the CPU of a process, from the texts of its `cgroup` and `mountinfo` in /proc. */
export function cpuCgroupIn(memberships: string, mounts: string): Cgroup | undefined {
  const first = /^\d+:(?:[^:]*,)?cpu(?:,[^:]*)?:(.*)$/m.exec(memberships)?.[1];
  const own = first ?? /^0::(.*)$/m.exec(memberships)?.[1];
  if (own === undefined) return undefined;
  const isOfCpu = first === undefined ? / - cgroup2 / : / - cgroup \S+ (?:\S*,)?cpu(?:,|$)/;
  for (const mount of mounts.split('\n').filter((line) => isOfCpu.test(line))) {
    // In a container the mount shows only a part of the hierarchy.
    const [, , , root = '/', mountPoint = ''] = mount.split(' ');
    const below = relative(root, own);
    if (below.startsWith('..')) continue;
    return { version: first === undefined ? 2 : 1, path: join(mountPoint, below) };
  }
  return undefined;
}

/**
 * Moves a process into a new cgroup, where it stays until the result is disposed of. Returns
 * undefined if the system does not allow this.
 */
export async function confine(
  pid: number,
  quota: CpuQuota,
): Promise<(AsyncDisposable & Cgroup) | undefined> {
  const read = (name: string) => readFile(`/proc/self/${name}`, 'utf8').catch(() => '');
  const own = cpuCgroupIn(await read('cgroup'), await read('mountinfo'));
  if (own === undefined) return undefined;
  const path = join(own.path, `herald-${randomBytes(6).toString('hex')}`);
  const watch = watchOver({ kind: 'cgroup', path });
  let isMade = false;
  const remove = async (): Promise<void> => {
    if (isMade) await eventually(`${path} to be empty`, () => removeOnce(path, own.path));
    isMade = false;
    watch.release();
  };
  try {
    await mkdir(path);
    isMade = true;
    for (const [name, value] of settingsOf(own.version, quota)) await set(path, name, value);
    await set(path, 'cgroup.procs', pid);
  } catch (error) {
    await remove();
    if (refusals.has(codeOf(error))) return undefined;
    throw error;
  }
  return { version: own.version, path, [Symbol.asyncDispose]: remove };
}

function settingsOf(version: 1 | 2, quota: CpuQuota): readonly [string, number | string][] {
  const [runUs, periodUs] = [Math.round(quota.runMs * 1_000), quota.periodMs * 1_000];
  if (version === 2) return [['cpu.max', `${runUs} ${periodUs}`]];
  return [
    ['cpu.cfs_period_us', periodUs],
    ['cpu.cfs_quota_us', runUs],
  ];
}

/**
 * Moves the cgroup's processes to its parent and removes it, because only an empty cgroup can be
 * removed. Returns false if a process has forked meanwhile, or is still exiting.
 */
async function removeOnce(path: string, parent: string): Promise<boolean> {
  const pids = (await readFile(join(path, 'cgroup.procs'), 'utf8')).match(/\d+/g) ?? [];
  try {
    for (const pid of pids) await set(parent, 'cgroup.procs', pid);
    await rmdir(path);
    return true;
  } catch (error) {
    if (['EBUSY', 'ESRCH'].includes(codeOf(error))) return false;
    throw error;
  }
}

/** Never creates the file: the kernel provides it, or the controller is missing. */
function set(cgroup: string, name: string, value: number | string): Promise<void> {
  return writeFile(join(cgroup, name), String(value), { flag: 'r+' });
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? '';
}
