/** Checks that this machine has enough open files, processes and memory for a member, and that its ports are free. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { freemem, networkInterfaces } from 'node:os';
import { hostToListenOn, joinAddress } from '@herald/core';
import { isWildcard, type ListenAddress } from '@herald/program';
import { finding, type Finding } from './finding.ts';

interface Limit {
  readonly subject: string;
  readonly least: number;
  /** Returns undefined if the system does not report this limit. */
  readonly read: () => number | undefined;
  readonly format: (value: number) => string;
  readonly remedy: string;
}

const limits: readonly Limit[] = [
  {
    subject: 'open files',
    // A member serves about 1,000 connections over HTTP and as many over gRPC, and also opens its own.
    least: 4_096,
    read: () => userLimit('open_files'),
    format: String,
    remedy:
      'raise the hard limit: LimitNOFILE=65536 in the systemd unit, or nofile in /etc/security/limits.conf',
  },
  {
    subject: 'processes',
    // Threads count as processes, and a program under "herald run" needs some too.
    least: 256,
    read: () => userLimit('max_user_processes'),
    format: String,
    remedy:
      'raise the hard limit: LimitNPROC=4096 in the systemd unit, or nproc in /etc/security/limits.conf',
  },
  {
    subject: 'free memory',
    // A member of a large cluster takes some 150 MB.
    least: 256 * 1_048_576,
    read: freeMemory,
    format: (bytes) => `${Math.round(bytes / 1_048_576)} MB`,
    remedy:
      'free some memory, or raise the limit of the container: a member that has to swap looks dead to others',
  },
];

export function checkLimits(): Finding[] {
  return limits.flatMap(({ format, least, read, remedy, subject }) => {
    const value = read();
    if (value === undefined) return [];
    const found = value === Infinity ? 'unlimited' : format(value);
    if (value >= least) return finding('system', subject, found);
    return finding('system', subject, `${found}, less than ${format(least)}`, remedy);
  });
}

/** Undefined on macOS, where Node does not count caches as free, so that a healthy machine seems full. */
function freeMemory(): number | undefined {
  if (process.platform === 'darwin') return undefined;
  return Math.min(freemem(), process.constrainedMemory() || Infinity);
}

interface ProcessReport {
  readonly userLimits?: Readonly<Record<string, { readonly soft: number | 'unlimited' }>>;
}

/** Node raises soft limits to the hard ones when it starts, so this command sees the same limits as a member would. */
function userLimit(name: string): number | undefined {
  const { userLimits } = process.report.getReport() as ProcessReport;
  const soft = userLimits?.[name]?.soft;
  return soft === 'unlimited' ? Infinity : soft;
}

/** @param isMember Whether a member answers at that address. */
export async function checkPort(
  address: ListenAddress,
  isMember: (address: string) => Promise<boolean>,
  seeds: readonly string[] = [],
): Promise<Finding> {
  const subject = joinAddress(address);
  const server = createServer().listen({
    port: address.port,
    host: hostToListenOn(address.host),
    exclusive: true,
  });
  try {
    await once(server, 'listening');
    server.close();
    await once(server, 'close');
    return finding('port', subject, 'free');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EADDRINUSE') {
      const remedy = 'choose an address of this machine and a port above 1023';
      return finding(
        'port',
        subject,
        `cannot be listened on (${code ?? 'no reason given'})`,
        remedy,
      );
    }
    const asked = await Promise.all(localAddresses(address, seeds).map(isMember));
    if (asked.includes(true)) return finding('port', subject, 'taken by a member of the cluster');
    const command =
      process.platform === 'darwin'
        ? `lsof -nP -iTCP:${address.port} -sTCP:LISTEN`
        : `ss -ltnp sport = :${address.port}`;
    const remedy =
      `find the program that uses it ("${command}" names it). If that is a member, keep it, ` +
      'and check it with --join and its keys. Otherwise stop it, or choose another port with --listen';
    return finding('port', subject, 'taken, and no member of the cluster answers there', remedy);
  }
}

/**
 * The addresses at which the process that holds this port may be listening. For a wildcard these
 * are all local addresses, because a listener on any one of them blocks the wildcard. The
 * interfaces list only 127.0.0.1 of the loopback addresses, so the others come from the seeds.
 */
export function localAddresses(
  address: ListenAddress,
  seeds: readonly string[],
): readonly string[] {
  if (!isWildcard(address)) return [joinAddress(address)];
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ address: host }) => !/^fe[89ab]/i.test(host))
    .map(({ address: host }) => joinAddress({ ...address, host }))
    .concat(seeds.filter((seed) => /^127[.\d]+:(\d+)$/.exec(seed)?.[1] === String(address.port)));
}
