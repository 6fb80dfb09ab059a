/**
 * Looks up host names for the whole process. Each use of a name asks the system again, so a name that has moved is
 * followed at once. If the name server is late or fails, the last addresses are used. Only "there is no such name"
 * removes them.
 *
 * Node runs two look-ups at a time, on half of its four threads, and cannot cancel one. So callers share the look-up
 * that is in progress for a name, and its answer is kept even if all of them have given up. A caller that finds it late
 * asks once more, in case a packet was lost.
 *
 * The guardian of a last will loads this file, so it imports only Node's own modules.
 */
import { ADDRCONFIG, promises as dns } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { networkInterfaces } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

/** IP addresses, in the order that the system prefers. */
export type Addresses = readonly string[];

/** @param onMoved Called if the last addresses were returned, and the late answer differs from them. */
export type FindAddresses = (
  host: string,
  onMoved?: (addresses: Addresses) => void,
) => Promise<Addresses>;

interface LookUp {
  readonly startedAtMs: number;
  readonly answer: Promise<Addresses>;
  /** Resolves when the look-up has taken `nameServerTimeoutMs`. */
  readonly late: Promise<void>;
  /** Sends a query to the system. The first query to end settles `answer`. */
  readonly ask: () => void;
}

const lookUpsInProgress = new Map<string, LookUp>();
const lastAddresses = new Map<string, Addresses>();
const lastAddressesMax = 1_024;
/** The names whose last look-up was answered in time. */
const promptHosts = new Set<string>();
/** Node runs this many queries at a time, unless its thread pool was enlarged. */
const queriesMax = 2;
let queryCount = 0;
/**
 * How long a name server may take before the last known addresses are used instead. This must be
 * well below the one second that callers wait.
 */
const nameServerTimeoutMs = 300;
/** A look-up that takes this long outlasts a health check, and a client's question to a node. */
export const slowLookUpMs = 1_000;
export const slowLookUpAdvice =
  'check that every name server of this machine answers (/etc/resolv.conf)';
const slowListeners = new Set<(host: string) => void>();

/** Finds the IP addresses of a host as this machine does. Rejects if there are none. */
export const lookUpHost: FindAddresses = async (host, onMoved) => {
  if (isIP(host) !== 0) return [host];
  const [before, answer] = [lastAddresses.get(host), lookUpWithoutTimeout(host)];
  return before === undefined ? answer : unlessLate(host, answer, before, onMoved);
};

/** Like `lookUpHost`, but falls back on `kept`, also if the answer is that there is no such name. */
export function lookUpOrKeep(
  host: string,
  kept: Addresses,
  onMoved?: (addresses: Addresses) => void,
): Promise<Addresses> {
  const answer = lookUpAfresh(host).catch(() => kept);
  return unlessLate(host, answer, kept, onMoved);
}

async function unlessLate(
  host: string,
  answer: Promise<Addresses>,
  before: Addresses,
  onMoved: ((addresses: Addresses) => void) | undefined,
): Promise<Addresses> {
  const inTime = await Promise.race([answer, lookUpOf(host).late]);
  if (inTime !== undefined) return inTime;
  if (onMoved !== undefined) {
    answer.then(
      (now) => {
        if (now.toSorted().join() !== before.toSorted().join()) onMoved(now);
      },
      () => undefined, // the next use of the name reports that it is gone
    );
  }
  return before;
}

/** Like `lookUpHost`, but waits for the name server however long it takes. */
export async function lookUpWithoutTimeout(host: string): Promise<Addresses> {
  try {
    return await lookUpAfresh(host);
  } catch (error) {
    const before = lastAddresses.get(host);
    if (before === undefined) throw error;
    return before;
  }
}

/** The name server's own answer, or its error. */
export function lookUpAfresh(host: string): Promise<Addresses> {
  return lookUpOf(host).answer;
}

/** Like `lookUpHost`, with the IPv4 addresses first. */
export async function lookUpIPv4First(host: string): Promise<Addresses> {
  return (await lookUpHost(host)).toSorted((one, other) => isIP(one) - isIP(other));
}

/** The option `lookup` of a socket. */
export function socketLookup(
  find: (host: string, hints: number) => Promise<Addresses> = lookUpForSocket,
): LookupFunction {
  return (host, { all, hints = 0 }, found) => {
    find(host, hints).then(
      (addresses) => {
        const every = addresses.map((address) => ({ address, family: isIP(address) }));
        if (all === true) found(null, every);
        else found(null, every[0]?.address ?? '', every[0]?.family);
      },
      (error: unknown) => {
        found(error as Error, []);
      },
    );
  };
}

async function lookUpForSocket(host: string, hints: number): Promise<Addresses> {
  const addresses = await lookUpHost(host);
  return (hints & ADDRCONFIG) === 0 ? addresses : ofOwnFamilies(addresses);
}

/**
 * Leaves out an IP family in which this machine has only a loopback address, unless nothing would remain. The hint
 * `ADDRCONFIG` does that too, but it would need a second look-up of the same name.
 */
export function ofOwnFamilies(addresses: Addresses): Addresses {
  if (new Set(addresses.map((address) => isIP(address))).size < 2) return addresses;
  try {
    const own = Object.values(networkInterfaces()).flatMap((infos = []) => infos);
    const families = own.filter(({ internal }) => !internal).map(({ address }) => isIP(address));
    const usable = addresses.filter((address) => families.includes(isIP(address)));
    return usable.length > 0 ? usable : addresses;
  } catch {
    // Some sandboxes hide the interfaces.
    return addresses;
  }
}

/** How many machines the addresses stand for, if each machine has at most one in each IP family. */
export function countMachines(addresses: Addresses): number {
  const countOfSix = addresses.filter((address) => isIP(address) === 6).length;
  return Math.max(countOfSix, addresses.length - countOfSix);
}

/** The addresses that are in `order`, in that order, and then the others. */
export function sortedLike(addresses: Addresses, order: Addresses): Addresses {
  return [...new Set([...order.filter((address) => addresses.includes(address)), ...addresses])];
}

export function rememberAddresses(host: string, addresses: Addresses): void {
  lastAddresses.delete(host);
  lastAddresses.set(host, addresses);
  const [oldest = host] = lastAddresses.keys();
  if (lastAddresses.size > lastAddressesMax) lastAddresses.delete(oldest);
}

/** The next use of `host` waits for the name server. */
export function forgetAddresses(host: string): void {
  lastAddresses.delete(host);
}

/** Describes the look-up of `host` that is in progress, if it is late. */
export function lateLookUpOf(host: string): string | undefined {
  const tookMs = performance.now() - (lookUpsInProgress.get(host)?.startedAtMs ?? Infinity);
  if (tookMs < nameServerTimeoutMs) return undefined;
  return `the name server has not answered for ${host} in ${(tookMs / 1_000).toFixed(1)} s`;
}

/** Why `host` cannot be dialled yet, if the name server is the cause. */
export function whyNoAddress(host: string): string | undefined {
  return lastAddresses.has(host) ? undefined : lateLookUpOf(host);
}

/** Adds to the message of a time-out that one of these hosts still has no address, if that is so. */
export function withSlowName(message: string, hosts: readonly string[]): string {
  const cause = hosts.map(whyNoAddress).find(Boolean);
  return cause === undefined ? message : `${message}; ${cause}: ${slowLookUpAdvice}`;
}

/** Calls `listener` for each look-up that takes `slowLookUpMs`, until `signal` aborts. */
export function onSlowLookUp(listener: (host: string) => void, signal: AbortSignal): void {
  if (signal.aborted) return;
  slowListeners.add(listener);
  signal.addEventListener('abort', () => slowListeners.delete(listener), { once: true });
}

function lookUpOf(host: string): LookUp {
  const shared = lookUpsInProgress.get(host);
  if (shared === undefined) return startLookUp(host);
  if (seemsLost(host, shared)) shared.ask();
  return shared;
}

/**
 * The system waits 5 s before it repeats a lost packet, which outlasts a lease. But it takes as long
 * for each look-up if its first name server is down, and a second query would then only occupy the
 * last thread. So only a name that was answered in time the last time is asked for twice.
 */
function seemsLost(host: string, { startedAtMs }: LookUp): boolean {
  const isLate = performance.now() - startedAtMs >= nameServerTimeoutMs;
  return isLate && queryCount < queriesMax && promptHosts.has(host);
}

function startLookUp(host: string): LookUp {
  const slow = setTimeout(() => {
    // If this process stood still, the answer may be waiting to be read.
    setImmediate(() => {
      if (lookUpsInProgress.get(host) !== started) return;
      for (const listener of slowListeners) listener(host);
    });
  }, slowLookUpMs).unref();
  let ask = (): void => undefined;
  const answer = new Promise<Addresses>((resolve, reject) => {
    ask = () => void timedQuery(host).then(resolve, reject);
  });
  const started: LookUp = {
    startedAtMs: performance.now(),
    answer: answer.finally(() => {
      clearTimeout(slow);
      lookUpsInProgress.delete(host);
    }),
    late: delay(nameServerTimeoutMs, undefined, { ref: false }),
    ask,
  };
  lookUpsInProgress.set(host, started);
  ask();
  return started;
}

async function timedQuery(host: string): Promise<Addresses> {
  const [startedAtMs, lookUp] = [performance.now(), lookUpsInProgress.get(host)];
  queryCount++;
  try {
    return await askSystem(host);
  } finally {
    queryCount--;
    // A query that another has overtaken was the lost one, and says nothing about the name server.
    if (lookUpsInProgress.get(host) === lookUp) {
      promptHosts.delete(host);
      if (performance.now() - startedAtMs < nameServerTimeoutMs) promptHosts.add(host);
      const [oldest = host] = promptHosts;
      if (promptHosts.size > lastAddressesMax) promptHosts.delete(oldest);
    }
  }
}

async function askSystem(host: string): Promise<Addresses> {
  try {
    // Read from the module at each call, as grpc-js does, because a program's tests may replace it.
    const addresses = (await dns.lookup(host, { all: true })).map(({ address }) => address);
    rememberAddresses(host, addresses);
    return addresses;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOTFOUND') lastAddresses.delete(host);
    throw error;
  }
}
