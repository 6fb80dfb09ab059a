/**
 * Parses and classifies hosts in every spelling that systems accept, including `0`, `127.1`,
 * `0x7f.0.0.1` and `::ffff:0.0.0.0`.
 */

/**
 * - `wildcard`: all addresses of a machine, for listening. A caller that dials it reaches its own
 *   machine.
 * - `loopback`: this machine, at an address that other machines cannot reach.
 */
type HostKind = 'wildcard' | 'loopback' | 'other';

/** Every runtime has it, but this package compiles without their types. */
declare const URL: { new (url: string): { hostname: string }; canParse(url: string): boolean };

/** @param host With or without the brackets of IPv6. */
export function hostKind(host: string): HostKind {
  const bare = bareHost(host).replace(/%.*/, '');
  // A URL has one spelling for each address.
  const url = `http://${bracketed(bare)}`;
  const name = /^[\w.:-]+$/.test(bare) && URL.canParse(url) ? new URL(url).hostname : '';
  if (/^(?:0\.0\.0\.0|\[::\]|\[::ffff:0:0\])$/.test(name)) return 'wildcard';
  const loopback = /^(?:localhost\.?|127(?:\.\d+){3}|\[::1\]|\[::ffff:7f\w\w:\w+\])$/;
  return loopback.test(name) ? 'loopback' : 'other';
}

/** An IPv6 host has no brackets here, because sockets expect none. */
interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/** Splits `host:port`. If there is no port, the whole text is the host. */
export function splitAddress(address: string): HostAndPort {
  const [, host = address, port] = /^(.*):([0-9]+)$/.exec(address) ?? [];
  return { host: bareHost(host), port: Number(port) };
}

export function joinAddress({ host, port }: HostAndPort): string {
  return `${bracketed(host)}:${port}`;
}

/** A host without the brackets of IPv6. */
export function bareHost(host: string): string {
  return host.replace(/^\[|\]$/g, '');
}

function bracketed(host: string): string {
  return host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
}

/** Turns `::ffff:10.0.0.1`, which is how a dual-stack server sees an IPv4 peer, into `10.0.0.1`. */
export function plainPeer(peer: string): string {
  return peer.replace(/^::ffff:(?=\d+\.)/i, '');
}

/** The host in `host:port` or in a URL, with its brackets. */
export function hostOf(address: string): string {
  return /^(?:[a-z]+:\/\/)?(\[[^\]]*\]|[^:/]*)/i.exec(address)?.[1] ?? '';
}

/**
 * The host to pass to Node's `listen`. `::` becomes an empty host, because Node then listens on all
 * addresses and falls back to IPv4 on a machine without IPv6, where `::` would fail.
 */
export function hostToListenOn(host: string): string {
  const bare = bareHost(host);
  return bare === '::' ? '' : bare;
}

/**
 * The host at which this machine reaches its own listener. For a wildcard it is `127.0.0.1`,
 * because a listener on `::` also accepts IPv4, and every machine has IPv4.
 */
export function ownHost(listening: string): string {
  return hostKind(listening) === 'wildcard' ? '127.0.0.1' : dialableHost(listening);
}

/**
 * A host that this machine can dial to reach a listener. A wildcard becomes loopback, and an IPv6
 * host gets brackets.
 */
export function dialableHost(host: string): string {
  if (hostKind(host) !== 'wildcard') return bracketed(host);
  return host.includes(':') && !/ffff/i.test(host) ? '[::1]' : '127.0.0.1';
}

/** Whether `host:port` or a URL can only be reached from this machine. */
export function isLoopback(address: string): boolean {
  return hostKind(hostOf(address)) === 'loopback';
}
