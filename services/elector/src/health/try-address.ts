/** Connects to a service's address. Only a refusal shows that nothing listens there. */
import { once } from 'node:events';
import { connect, isIP } from 'node:net';
import { startStallTolerantTimer, timeLimit, type Timeout } from '@herald/base/time';
import { bareHost, hostOf, isLoopback, joinAddress, splitAddress } from '@herald/core';
import { isLoopbackOnlyHere } from '@herald/program/embedding';
import { readableReason } from '@herald/wire';
import { lookUpIPv4First, socketLookup } from '@herald/wire/look-up-host';
import { pace } from '../config.ts';
import { processClock } from '../time/clock.ts';
import { NoAnswer } from './health.ts';

export interface Accepted {
  readonly ip: string;
  readonly isOnThisMachine: boolean;
}

/**
 * If a lookup fails, the last known addresses are used, because the check tests the service and not
 * the name server.
 */
export const addressing = { autoSelectFamily: true, lookup: socketLookup(lookUpIPv4First) };

/** A new leader may block its process for seconds, and the answer then waits in the socket. */
function limitForAnswer(signal?: AbortSignal): Timeout {
  return timeLimit(pace.health.timeoutMs, signal, {
    startTimer: (delayMs, then) => startStallTolerantTimer(processClock, delayMs, then),
  });
}

export async function tryAddress(
  address: string,
  signal?: AbortSignal,
): Promise<Accepted | 'refused' | 'unknown'> {
  using limit = limitForAnswer(signal);
  try {
    return await connectTo(new URL(`tcp://${address}`), limit.signal);
  } catch (error) {
    // Debian maps the name of a machine to 127.0.1.1, but only on that machine, so callers dial another address.
    const { errors = [error as Failure] } = error as { errors?: readonly Failure[] };
    const dialled = errors.find(({ address: ip = '' }) => !isLoopbackOnlyHere(hostOf(address), ip));
    return dialled?.code === 'ECONNREFUSED' ? 'refused' : 'unknown';
  }
}

/**
 * Whether an address of this machine refuses connections. It never connects to a port that is in use, because an empty
 * connection crashes some servers. Linux reveals a listener by refusing its port as the source of a connection.
 *
 * @param mayDial Whether to confirm that a free port refuses, since it may be redirected to another.
 */
export async function isOwnPortClosed(
  address: string,
  signal: AbortSignal,
  mayDial: boolean,
): Promise<boolean> {
  const { host, port } = splitAddress(address);
  // Only a server on all addresses holds 127.0.0.2. That spares a look-up, which can delay the exit of the process.
  if (isIP(host) === 0 && (await useAsSource('127.0.0.2', port, signal)) === 'EADDRINUSE')
    return false;
  const ips = signal.aborted ? [] : await lookUpIPv4First(host).catch(() => []);
  const codes = await Promise.all(ips.map((ip) => useAsSource(ip, port, signal)));
  const isFree = codes.includes('ECONNREFUSED') && !codes.includes('EADDRINUSE');
  return isFree && (!mayDial || (await tryAddress(address, signal)) === 'refused');
}

/** Connects from a port to port 0, which never accepts. Returns the code of the failure. */
async function useAsSource(ip: string, port: number, signal: AbortSignal): Promise<unknown> {
  // A firewall may drop the packet.
  using limit = limitForAnswer(signal);
  const ends = { host: ip, port: 0, localAddress: ip, localPort: port };
  const [{ code }] = (await once(connect({ ...ends, signal: limit.signal }), 'error')) as [Failure];
  return code;
}

type Failure = NodeJS.ErrnoException & { readonly address?: string };

export function connectTo({ hostname, port }: URL, signal: AbortSignal): Promise<Accepted> {
  return new Promise((resolve, reject) => {
    const host = bareHost(hostname);
    const socket = connect({ ...addressing, host, port: Number(port), signal }, () => {
      const { localAddress, localPort, remoteAddress: ip = host, remotePort } = socket;
      // The kernel can give a free port to a connection to that same port. Without a reset, it would then stay in use.
      if (ip === localAddress && localPort === remotePort) {
        socket.resetAndDestroy();
        const error = new Error(
          `connect ECONNREFUSED ${joinAddress({ host: ip, port: Number(port) })}`,
        );
        reject(Object.assign(error, { address: ip, code: 'ECONNREFUSED' }));
        return;
      }
      socket.destroy();
      const isOnThisMachine = ip === localAddress || isLoopback(joinAddress({ host: ip, port: 1 }));
      resolve({ ip, isOnThisMachine });
    });
    socket.once('error', (error) => {
      reject(failureOf(error));
    });
  });
}

/**
 * A refused connection means that the service does not listen. Any other failure can be the network's, or this
 * machine's.
 */
export function failureOf(error: NodeJS.ErrnoException): Error {
  return error.code === 'ECONNREFUSED'
    ? error
    : new NoAnswer(readableReason(error.message), { cause: error });
}
