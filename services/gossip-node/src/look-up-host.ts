/**
 * Addresses of leaders that have a host name. If the name server does not answer, the last addresses are used. Only
 * "there is no such name" removes them.
 */
import { lookup } from 'node:dns/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { dropOldest } from '@herald/member';

/**
 * Callers share a look-up that is in progress, because the process has only four threads for
 * look-ups, and a look-up may take many seconds.
 */
const lookUpsInProgress = new Map<string, Promise<readonly string[]>>();
const lastAddresses = new Map<string, readonly string[]>();
const lastAddressesMax = 1_024;
/**
 * How long a name server may take before the last known addresses are used instead. This must be
 * well below the one second that callers wait.
 */
const nameServerTimeoutMs = 300;

/**
 * Finds the IP addresses of a host as this machine does, IPv4 first. Simultaneous calls for the same host share one
 * look-up. Rejects if there are none.
 */
export async function lookUpHost(host: string): Promise<readonly string[]> {
  const found =
    lookUpsInProgress.get(host) ?? lookUp(host).finally(() => lookUpsInProgress.delete(host));
  lookUpsInProgress.set(host, found);
  const before = lastAddresses.get(host);
  return before === undefined
    ? found
    : Promise.race([found, delay(nameServerTimeoutMs, before, { ref: false })]);
}

async function lookUp(host: string): Promise<readonly string[]> {
  try {
    const all = await lookup(host, { all: true, order: 'ipv4first' });
    const addresses = all.map(({ address }) => address);
    lastAddresses.delete(host);
    lastAddresses.set(host, addresses);
    dropOldest(lastAddresses, lastAddressesMax);
    return addresses;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOTFOUND') lastAddresses.delete(host);
    const before = lastAddresses.get(host);
    if (before === undefined) throw error;
    return before;
  }
}
