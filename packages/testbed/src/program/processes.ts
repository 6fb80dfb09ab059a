/** What Linux's /proc tells of processes. Elsewhere nothing is known, and the answer is undefined. */
import { readdir, readFile, readlink } from 'node:fs/promises';

/** Of CPU time in /proc: the same on every architecture that Node runs on. */
const ticksPerSecond = 100;
/** Of an established connection in /proc/net/tcp. */
const established = '01';

export interface ProcessUsage {
  /** User and system time of all threads since the process began. */
  readonly cpuSeconds: number;
  readonly rssMiB: number;
}

/** All of `pids` together; undefined when one of them cannot be read. */
export async function totalUsage(pids: readonly number[]): Promise<ProcessUsage | undefined> {
  const total = { cpuSeconds: 0, rssMiB: 0 };
  for (const pid of pids) {
    const stat = await read(`/proc/${pid}/stat`);
    const kibibytes = /^VmRSS:\s+(\d+) kB$/m.exec((await read(`/proc/${pid}/status`)) ?? '')?.[1];
    if (stat === undefined || kibibytes === undefined) return undefined;
    // Fields 14 and 15 are the times. The second field is a name that may hold spaces, so count after it.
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
  /** Whether the process holds it; others are seen, too, that are on the same network. */
  readonly isOwn: boolean;
}

/** Connections that others hold to `port` of a server; not those that it holds to itself, as etcd does. */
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

/** All that are established on the network of this process. */
async function readConnections(pid: number): Promise<readonly TcpConnection[] | undefined> {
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

/** `0100007F:0CEA` is an address and a port, in hexadecimal. */
function portOf(endpoint = ''): number {
  return Number.parseInt(endpoint.split(':')[1] ?? '', 16);
}

async function socketsOf(pid: number): Promise<ReadonlySet<string> | undefined> {
  const folder = `/proc/${pid}/fd`;
  const names = await readdir(folder).catch(() => undefined);
  // A descriptor may be closed between the listing and the look at it.
  const links = names?.map((name) => readlink(`${folder}/${name}`).catch(() => ''));
  return links && new Set(await Promise.all(links));
}

/** Undefined off Linux, and for a process that has ended or is not ours. */
function read(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(() => undefined);
}

/** Whether a process runs. One that has ended and that nobody has asked for its exit code does not. */
export async function processRuns(pid: number): Promise<boolean> {
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  const stat = await read(`/proc/${pid}/stat`);
  return stat === undefined || !/\) [ZX] /.test(stat);
}

export interface ChildProcess {
  readonly pid: number;
  /** Its words, with spaces between them. */
  readonly command: string;
}

/** The processes that a process has started, and that run. */
export async function childrenOf(parentPid: number): Promise<readonly ChildProcess[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const found = pids.map(async (pid) => {
    const status = (await read(`/proc/${pid}/status`)) ?? '';
    const isIts = status.includes(`\nPPid:\t${parentPid}\n`) && !/^State:\tZ/m.test(status);
    const command = ((await read(`/proc/${pid}/cmdline`)) ?? '').replaceAll('\0', ' ');
    return isIts ? [{ pid: Number(pid), command }] : [];
  });
  return (await Promise.all(found)).flat();
}
