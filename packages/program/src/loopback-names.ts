/**
 * Host names that mean a loopback address on this machine only. Debian and Ubuntu put `127.0.1.1 NAME` into
 * /etc/hosts, so a machine's own name is such a name, while other machines know its real address by it.
 */
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import type { Warn } from '@herald/base';
import { bareHost, hostKind, hostOf, joinAddress, plainPeer } from '@herald/core';
import { lookUpHost, type Addresses } from '@herald/wire/look-up-host';
import type { ListenAddress } from './listen-address.ts';
import type { NetworkOptions } from './reachable.ts';

export interface RequestAddresses {
  readonly remoteAddress?: string | undefined;
  readonly localAddress?: string | undefined;
}

/**
 * Warns if a listener's host name resolves to a loopback address, because other machines then cannot
 * connect. A trial on one machine needs no such connection, so it gets no warning. Never rejects.
 *
 * @param listeners The addresses, by the name of their option.
 */
export async function warnOfLoopbackNames(
  listeners: Readonly<Record<string, ListenAddress | undefined>>,
  network: Omit<NetworkOptions, 'listen'>,
  warn: Warn,
): Promise<void> {
  for (const [field, listen] of Object.entries(listeners)) {
    if (listen === undefined || isExplicit(listen.host)) continue;
    const bound = await firstAddressOf(listen.host);
    if (hostKind(bound) !== 'loopback' || (await isTrial(network))) continue;
    warn(
      field,
      `no other machine can reach ${joinAddress(listen)}, because this machine resolves ${listen.host} to the ` +
        `loopback address ${bound} (see /etc/hosts); listen on the machine's IP address, or on 0.0.0.0`,
    );
  }
}

/**
 * The addresses of `host` that the requesting client can use. If `host` is this machine's own name, a remote client
 * gets the address at which its request arrived. Any other name for loopback may lead to a proxy on each machine, so
 * its addresses are returned unchanged.
 *
 * @param addresses What the name means on this machine.
 */
export function addressesFor(
  requestAddresses: RequestAddresses,
  host: string,
  addresses: Addresses,
): Addresses {
  const remote = plainPeer(requestAddresses.remoteAddress ?? '');
  const local = plainPeer(requestAddresses.localAddress ?? '');
  const isHere = remote === local || hostKind(remote) === 'loopback';
  if (isHere || isExplicit(host) || !isOwnName(host, addresses)) return addresses;
  const others = addresses.filter((address) => hostKind(address) !== 'loopback');
  if (others.length > 0 || addresses.length === 0) return others;
  // The zone of a link-local address has no meaning on another machine.
  return hostKind(local) === 'other' && !local.includes('%') ? [local] : [];
}

/** Whether `host` means the loopback address `ip` on this machine, but may mean another one elsewhere. */
export function isLoopbackOnlyHere(host: string, ip: string): boolean {
  return hostKind(ip) === 'loopback' && !isExplicit(host);
}

/** Debian's address also marks the aliases of the machine's name. */
function isOwnName(host: string, addresses: Addresses): boolean {
  const [given, own] = [host, hostname()].map((name) => name.toLowerCase().split('.')[0]);
  return given === own || addresses.includes('127.0.1.1');
}

/** Whether the text itself shows what is meant: an IP address, or a name for loopback such as `db.localhost`. */
function isExplicit(host: string): boolean {
  return (
    hostKind(host) !== 'other' || isIP(host) !== 0 || /(?:^|[.-])localhost\d?(?:\.|$)/i.test(host)
  );
}

/** Whether all known parties are on this machine. If none is known, only `insecure` indicates a trial. */
async function isTrial({ insecure, others }: Omit<NetworkOptions, 'listen'>): Promise<boolean> {
  for (const address of others) {
    if (hostKind(await firstAddressOf(bareHost(hostOf(address)))) === 'other') return false;
  }
  return insecure || others.length > 0;
}

/** The address that Node binds or dials first. A name without addresses stays as it is. */
async function firstAddressOf(host: string): Promise<string> {
  const [first = host] = await lookUpHost(host).catch(() => []);
  return first;
}
