/**
 * What the kernel tells about other processes. A read throws if the process is gone or hidden. The guardian loads this
 * file, so it and its imports use only Node's own modules.
 */
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync, readSync } from 'node:fs';
import { tryRead } from '@herald/base';

export interface ProcessStat {
  readonly pid: number;
  readonly name: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly startTicks: number;
  /** False for a zombie. Process 1 of a container often does not reap those. */
  readonly canRun: boolean;
}

function textOf(path: string): string {
  return tryRead(() => readFileSync(`/proc/${path}`, 'latin1')) ?? '';
}

/** The `/proc` of another PID namespace does not count: its numbers name other processes. */
export const hasProc =
  process.platform === 'linux' && tryRead(() => readlinkSync('/proc/self')) === String(process.pid);

/**
 * With `hidepid`, which systemd's `ProtectProc` sets, a user cannot even see its own processes if they have file
 * capabilities or forbid core dumps (proc(5)). It can still signal them.
 */
export function canProcHide(): boolean {
  return /^\S+ \/proc proc \S*hidepid=/m.test(textOf('self/mounts'));
}

/**
 * Returns whether the process exists, or with a negative `target` the group. EPERM means processes of another user, or
 * on macOS only zombies (`killpg1` in XNU). The two look alike, so a group counts until its zombies are reaped.
 */
export function send(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

export function maySignal(target: number): boolean {
  return tryRead(() => process.kill(target, 0)) === true;
}

export function fileLockLimitOf(pid: number): number {
  return Number(/^Max file locks +(\d+)/m.exec(textOf(`${pid}/limits`))?.[1]);
}

export function haveOtherUsers(pid: number, other: number): boolean {
  const users = [pid, other].map((each) => /^Uid:\s(\d+)/m.exec(textOf(`${each}/status`))?.[1]);
  return !users.includes(undefined) && users[0] !== users[1];
}

/** The list includes hidden children. It is empty if Linux was built without `CONFIG_PROC_CHILDREN`. */
export function childrenOf(pid: number): readonly number[] {
  const threads = tryRead(() => readdirSync(`/proc/${pid}/task`)) ?? [];
  return threads
    .flatMap((thread) => textOf(`${pid}/task/${thread}/children`).match(/\d+/g) ?? [])
    .map(Number);
}

export function isShell(pid: number): boolean {
  const shell = /\/(?:(?:a|ba|da|k|z)?sh|busybox)(?: \(deleted\))?$/;
  return shell.test(tryRead(() => readlinkSync(`/proc/${pid}/exe`)) ?? '');
}

/**
 * Whether the process has no handler for SIGTERM, which is bit 14 of its mask. False if it is hidden, but true if it is
 * gone.
 */
export function lacksTermHandler(pid: number): boolean {
  return /^SigCgt:\s\w*[0-389ab]\w{3}$/m.test(textOf(`${pid}/status`)) || !send(pid, 0);
}

/** `readFileSync` would allocate 64 KiB for each process. The fields that are used fit into this. */
const statBuffer = Buffer.alloc(1_024);

/** Undefined if the process is gone or hidden. See proc_pid_stat(5). */
export function readStat(pid: number): ProcessStat | undefined {
  if (!hasProc) return undefined;
  let file: number | undefined;
  try {
    file = openSync(`/proc/${pid}/stat`, 'r');
    const text = statBuffer.toString('latin1', 0, readSync(file, statBuffer));
    // "PID (NAME) STATE PARENT GROUP SESSION …"; the name can hold anything.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ', 20);
    const [state = '', parent, group, session] = fields;
    // The kernel is removing the process, which no longer shows its session.
    if (session === undefined || session === '-1') return undefined;
    return {
      pid,
      name: text.slice(text.indexOf('(') + 1, text.lastIndexOf(')')),
      parent: Number(parent),
      group: Number(group),
      session: Number(session),
      startTicks: Number(fields[19]),
      // A process whose first thread has ended only looks like a zombie.
      canRun: !'ZX'.includes(state) || Number(fields[17]) > 1,
    };
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
