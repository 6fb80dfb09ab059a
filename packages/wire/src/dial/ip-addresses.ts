/** Sorts and filters the IP addresses of a host. */
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';

/** IP addresses, in the order that the system prefers. */
export type Addresses = readonly string[];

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
