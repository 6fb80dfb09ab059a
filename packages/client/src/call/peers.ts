/**
 * Checks whether the remote addresses in a connection error belong to the leader. Sockets report IP addresses, so a
 * leader's host name is resolved to compare them. The port alone proves nothing: many services share 80 or 8080.
 */
import { isIP } from 'node:net';
import { lookUpHost, lookUpWithoutTimeout } from '@herald/wire/look-up-host';

export interface Peer {
  /** A name in lower case, or an IP address in canonical form, without brackets. */
  readonly host: string;
  /** `undefined` for a name that failed to resolve, because no port was tried. */
  readonly port: number | undefined;
}

export function peerOf(host: string, port?: number): Peer {
  const bare = host.replace(/^\[(.*)\]$/, '$1').toLowerCase();
  // `URL` normalises IPv6 addresses, which can be written in several ways.
  const url = bare.includes(':') ? URL.parse(`http://[${bare}]`) : null;
  return { host: url?.hostname.slice(1, -1) ?? bare, port };
}

/** Parses `host:port`. It splits at the last colon, because Node writes IPv6 addresses without brackets. */
export function peerAt(address: string): Peer {
  const colon = address.lastIndexOf(':');
  return peerOf(address.slice(0, colon), Number(address.slice(colon + 1)));
}

/** The server of `url` as a list of one, or an empty list if `url` is not absolute. */
export function peersIn(url: string): Peer[] {
  if (!URL.canParse(url)) return [];
  const { hostname, port, protocol } = new URL(url);
  const defaultPort = protocol === 'https:' || protocol === 'wss:' ? 443 : 80;
  return [peerOf(hostname, port === '' ? defaultPort : Number(port))];
}

/** Parses a leader's address, which is `host:port`, a bare host or a URL. A bare host yields ports 80 and 443. */
export function serversAt(address: string): Peer[] {
  const url = address.includes('://')
    ? address.replace(/^dns:\/\/[^/]*\//, 'dns://')
    : `any://${address}`;
  if (!URL.canParse(url)) return [peerAt(address)];
  const { hostname, port, protocol } = new URL(url);
  if (port !== '' || protocol !== 'any:') return peersIn(url);
  return [peerOf(hostname, 80), peerOf(hostname, 443)];
}

/**
 * Whether `peers` is not empty and every peer is the server at `address`. False when in doubt.
 * Never rejects.
 */
export async function areAllAt(peers: readonly Peer[], address: string): Promise<boolean> {
  const server = serversAt(address).find(({ port }) =>
    peers.every((peer) => (peer.port ?? port) === port),
  );
  if (peers.length === 0 || server === undefined) return false;
  const { host } = server;
  const otherHosts = peers.map((peer) => peer.host).filter((other) => other !== host);
  if (otherHosts.length === 0) return true;
  if (isIP(host) !== 0 || otherHosts.some((other) => isIP(other) === 0)) return false;
  const coversOtherHosts = (addresses: readonly string[]): boolean =>
    otherHosts.every((other) => addresses.some((address) => peerOf(address).host === other));
  const resolvedAddresses = await lookUpHost(host).catch(() => []);
  if (coversOtherHosts(resolvedAddresses)) return true;
  // `resolvedAddresses` may be an outdated cached DNS result, so wait for a fresh lookup and compare again.
  return (
    resolvedAddresses.length > 0 &&
    coversOtherHosts(await lookUpWithoutTimeout(host).catch(() => []))
  );
}
