/**
 * Reads information about processes from Linux's /proc. macOS has none, so there `ps` lists the
 * processes and `lsof` their connections, and usage is undefined.
 */
import { readFileSync } from 'node:fs';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { run } from './run.ts';

/** The unit of CPU time in /proc, which is the same on every architecture that Node supports. */
const ticksPerSecond = 100;
/** The state of an established connection in /proc/net/tcp. */
const established = '01';
/** How long a process may take to stop. It never does if somebody else continues it first. */
const stoppingMsMax = 5_000;

export interface ProcessUsage {
  /** User and system time of all threads since the process began. */
  readonly cpuSeconds: number;
  readonly rssMiB: number;
}

/** The total usage of all processes in `pids`. Undefined if one of them cannot be read. */
export async function totalUsage(pids: readonly number[]): Promise<ProcessUsage | undefined> {
  const total = { cpuSeconds: 0, rssMiB: 0 };
  for (const pid of pids) {
    const stat = await read(`/proc/${pid}/stat`);
    const kibibytes = /^VmRSS:\s+(\d+) kB$/m.exec((await read(`/proc/${pid}/status`)) ?? '')?.[1];
    if (stat === undefined || kibibytes === undefined) return undefined;
    // Fields 14 and 15 are the CPU times. Field 2 is a name that may contain spaces, so fields are
    // counted from the end of that name.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    total.cpuSeconds += (Number(fields[11]) + Number(fields[12])) / ticksPerSecond;
    total.rssMiB += Number(kibibytes) / 1_024;
  }
  return total;
}

/** Bytes that this process has written since it began, to sockets and everything else. */
export async function bytesWritten(): Promise<number | undefined> {
  const written = /^wchar: (\d+)$/m.exec((await read('/proc/self/io')) ?? '')?.[1];
  return written === undefined ? undefined : Number(written);
}

interface TcpConnection {
  readonly localPort: number;
  readonly remotePort: number;
  /**
   * Whether this process owns the connection. The kernel's table also lists the connections of
   * other processes in the same network namespace.
   */
  readonly isOwn: boolean;
}

/**
 * Counts the connections to a server's `port`, except those that the server opens to itself, as
 * etcd does.
 */
export async function countConnections(pid: number, port: number): Promise<number | undefined> {
  const connections = await readConnections(pid);
  const toItself = new Set(
    connections
      ?.filter(({ remotePort, isOwn }) => remotePort === port && isOwn)
      .map(({ localPort }) => localPort),
  );
  return connections?.filter(
    ({ localPort, remotePort }) => localPort === port && !toItself.has(remotePort),
  ).length;
}

/** Connections that a process holds to `port`. */
export async function countConnectionsFrom(pid: number, port: number): Promise<number | undefined> {
  const connections = await readConnections(pid);
  return connections?.filter(({ remotePort, isOwn }) => remotePort === port && isOwn).length;
}

/** The established connections of a process, and on Linux all others in its network namespace. */
async function readConnections(pid: number): Promise<readonly TcpConnection[] | undefined> {
  if (process.platform !== 'linux') return askLsof(pid);
  const tables = await Promise.all(['tcp', 'tcp6'].map((name) => read(`/proc/${pid}/net/${name}`)));
  const sockets = await socketsOf(pid);
  if (tables[0] === undefined || sockets === undefined) return undefined;
  return tables.flatMap((table = '') =>
    table
      .split('\n')
      .slice(1)
      .map((line) => line.trim().split(/\s+/))
      .filter(([, , , state]) => state === established)
      .map(([, local, remote, , , , , , , inode]) => ({
        localPort: portOf(local),
        remotePort: portOf(remote),
        isOwn: sockets.has(`socket:[${inode}]`),
      })),
  );
}

async function askLsof(pid: number): Promise<readonly TcpConnection[] | undefined> {
  // It lists all files, because it would fail if a filter for connections matched nothing.
  const files = await run({}, 'lsof', '-nPw', '-p', String(pid)).catch(() => undefined);
  if (files === undefined) return undefined;
  const connections = files.matchAll(/ TCP \S+:(\d+)->\S+:(\d+) \(ESTABLISHED\)/g);
  return Array.from(connections, ([, local, remote]) => ({
    localPort: Number(local),
    remotePort: Number(remote),
    isOwn: true,
  }));
}

/** `0100007F:0CEA` is an address and a port, in hexadecimal. */
function portOf(endpoint = ''): number {
  return Number.parseInt(endpoint.split(':')[1] ?? '', 16);
}

async function socketsOf(pid: number): Promise<ReadonlySet<string> | undefined> {
  const folder = `/proc/${pid}/fd`;
  const names = await readdir(folder).catch(() => undefined);
  // A descriptor may be closed between the listing and the readlink.
  const links = names?.map((name) => readlink(`${folder}/${name}`).catch(() => ''));
  return links && new Set(await Promise.all(links));
}

/** Undefined off Linux, and for a process that has ended or is not ours. */
function read(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(() => undefined);
}

/** Whether a process is running. A zombie is not. */
export async function processRuns(pid: number): Promise<boolean> {
  if (process.platform !== 'linux') return (await askPs()).some((each) => each.pid === pid);
  const stat = await read(`/proc/${pid}/stat`);
  if (stat !== undefined) return !/\) [ZX] /.test(stat);
  // Ask the kernel last, because the process may be hidden, or may just have been reaped.
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/**
 * Blocks until SIGSTOP has taken effect. Linux gives that signal to the main thread, and the other
 * threads keep answering for as long as that one waits for a processor or for the disk.
 */
export function waitUntilStopped(pid: number): void {
  const endMs = performance.now() + stoppingMsMax;
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  while (mayRun(pid) && performance.now() < endMs) Atomics.wait(sleeper, 0, 0, 0.2);
}

/** False off Linux, and for a process that is stopped or has ended. */
function mayRun(pid: number): boolean {
  try {
    return !/\) [TtZX] /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

export interface ChildProcess {
  readonly pid: number;
  /** Its command line, joined with spaces. */
  readonly command: string;
}

/** The running children of a process. */
export async function childrenOf(parentPid: number): Promise<readonly ChildProcess[]> {
  if (process.platform !== 'linux') {
    const children = (await askPs()).filter(({ parent }) => parent === parentPid);
    return children.map(({ pid, command }) => ({ pid, command }));
  }
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const found = pids.map(async (pid) => {
    const status = (await read(`/proc/${pid}/status`)) ?? '';
    const isIts = status.includes(`\nPPid:\t${parentPid}\n`) && !/^State:\tZ/m.test(status);
    return isIts ? [{ pid: Number(pid), command: await commandOf(pid) }] : [];
  });
  return (await Promise.all(found)).flat();
}

interface ListedProcess extends ChildProcess {
  readonly parent: number;
}

/** Undefined if there is no such process. */
export async function findProcess(pid: number): Promise<ListedProcess | undefined> {
  if (process.platform !== 'linux') return (await askPs()).find((each) => each.pid === pid);
  const parent = /^PPid:\t(\d+)$/m.exec((await read(`/proc/${pid}/status`)) ?? '')?.[1];
  if (parent === undefined) return undefined;
  return { pid, parent: Number(parent), command: await commandOf(pid) };
}

async function commandOf(pid: number | string): Promise<string> {
  return ((await read(`/proc/${pid}/cmdline`)) ?? '').replaceAll('\0', ' ');
}

const psFlags = ['-A', '-ww', '-o', 'pid=', '-o', 'ppid=', '-o', 'state=', '-o', 'command='];

/** All processes, except zombies and `ps` itself. */
async function askPs(): Promise<readonly ListedProcess[]> {
  const rows = (await run({}, 'ps', ...psFlags)).matchAll(/^ *(\d+) +(\d+) +[^Z\s]\S* +(.*)$/gm);
  return Array.from(rows, ([, pid, parent, command = '']) => ({
    pid: Number(pid),
    parent: Number(parent),
    command,
  })).filter(({ command }) => command !== `ps ${psFlags.join(' ')}`);
}
