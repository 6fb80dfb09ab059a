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

/** @param host With or without the brackets of IPv6. */
export function hostKind(host: string): HostKind {
  const bare = host.replace(/^\[|(%.*)?\]?$/g, '').toLowerCase();
  if (/^localhost\.?$/.test(bare)) return 'loopback';
  return bare.includes(':') ? kindOfIpv6(bare) : kindOfIpv4(parseIpv4(bare));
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

/** Writes `host:port`, with brackets around an IPv6 host. */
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

function kindOfIpv4(address: number | undefined): HostKind {
  if (address === 0) return 'wildcard';
  return address !== undefined && address >>> 24 === 127 ? 'loopback' : 'other';
}

function kindOfIpv6(text: string): HostKind {
  const groups = parseIpv6(text) ?? [];
  const [high = 0, low = 0] = groups.slice(6);
  if (groups.length !== 8 || groups.slice(0, 5).some((group) => group !== 0)) return 'other';
  if (groups[5] === 0xffff) return kindOfIpv4(high * 2 ** 16 + low);
  if (groups[5] !== 0 || high !== 0 || low > 1) return 'other';
  return low === 0 ? 'wildcard' : 'loopback';
}

/**
 * Parses like `inet_aton`: up to four decimal, octal or hexadecimal parts. The last part fills the
 * remaining bytes.
 */
function parseIpv4(text: string): number | undefined {
  const parts = text.replace(/\.$/, '').split('.').map(parseIpv4Part);
  const last = parts.pop() ?? NaN;
  if (parts.length > 3 || parts.some((part) => !(part <= 255))) return undefined;
  if (!(last < 256 ** (4 - parts.length))) return undefined;
  return parts.reduce((sum, part, index) => sum + part * 256 ** (3 - index), last);
}

function parseIpv4Part(part: string): number {
  if (/^0x[0-9a-f]*$/.test(part)) return parseInt(`0${part.slice(2)}`, 16);
  if (/^0[0-7]+$/.test(part)) return parseInt(part, 8);
  return /^[0-9]+$/.test(part) ? Number(part) : NaN;
}

/** Parses an IPv6 address into its eight groups. */
function parseIpv6(text: string): readonly number[] | undefined {
  // The last two groups may be written as an IPv4 address.
  const [, before, ending] = /^(.*:)([^:]*\.[^:]*)$/.exec(text) ?? [];
  const ipv4 = ending === undefined ? undefined : parseIpv4(ending);
  if (ending !== undefined && ipv4 === undefined) return undefined;
  const rest = ipv4 === undefined ? [] : [Math.floor(ipv4 / 2 ** 16), ipv4 % 2 ** 16];
  const [left = '', right, ...more] = (before?.replace(/([^:]):$/, '$1') ?? text).split('::');
  const parseGroups = (part: string): number[] =>
    part === ''
      ? []
      : part.split(':').map((group) => (/^[0-9a-f]{1,4}$/.test(group) ? parseInt(group, 16) : NaN));
  const first = parseGroups(left);
  const last = [...parseGroups(right ?? ''), ...rest];
  const missing = 8 - first.length - last.length;
  const isComplete = right === undefined ? missing === 0 : missing > 0;
  const groups = [...first, ...Array.from({ length: Math.max(missing, 0) }, () => 0), ...last];
  return isComplete && more.length === 0 && !groups.some(Number.isNaN) ? groups : undefined;
}
