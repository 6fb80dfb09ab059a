/**
 * Limits connections and links per IP address, so that one host cannot use up all file descriptors or all links.
 * Members behind one NAT router share an address, so the limits are far above the needs of such a group, even if all
 * its members start at once.
 *
 * Rule P6.3: New links are rate-limited per address, and frames are rate-limited per link. If a peer spreads a false
 * state for a member, that member can always override it by publishing a higher version.
 *
 * Rule P6.4: Connections are bounded per address and in total, from the moment that they are accepted.
 */
import type { Socket } from 'node:net';
import { LogThrottle, TokenBucket } from '@herald/base';
import { limits, plainPeer, splitAddress, type LinkId } from '@herald/core';
import type { MemberLogger } from '../base/options.ts';

export const peerLimits = {
  /**
   * The rate at which one address may open gossip links. The burst allows for 500 members that start at once on one
   * machine, and dial this member some thousand times within seconds. At the allowed rate, the handshakes use 10 % of a
   * CPU core.
   */
  linksOpened: { perSecond: 200, burst: 2_000 },
  /**
   * How many links from one address may be waiting for their `hello` frame. The rest of `limits.greetingLinksMax` is
   * reserved for other addresses.
   */
  pendingHandshakesMax: (limits.greetingLinksMax * 3) / 4,
  /**
   * The rate of frames that one link may carry. Idle links carry one or two frames a second. A
   * member that learns of 20 000 others receives some 400 pages of members at once. A link that
   * stays at the allowed rate costs a fifth of a core.
   */
  framesPerLink: { perSecond: 2_000, burst: 20_000 },
  /** Once this many addresses are tracked, each new address evicts the oldest idle address. */
  addressesMax: 4_096,
} as const;

export interface ConnectionBounds {
  /** The maximum number of connections from one address. */
  readonly perAddressMax?: number | undefined;
  /** The maximum number of connections from all addresses together, at this moment. */
  readonly max?: (() => number) | undefined;
}

/**
 * What a process that is only a member is charged in its cgroup, with a margin of a quarter. On Node 26, a caller with
 * TLS and a watch takes 103 KiB, an election 35 KiB, and the rest of the process 60 MiB.
 */
export const memoryBudget = {
  baseBytes: 80 * 2 ** 20,
  callerBytes: 128 * 2 ** 10,
  electionBytes: 48 * 2 ** 10,
} as const;

/** The fewest connections that a member accepts under any limit, so that its peers and an operator reach it. */
const connectionsMin = 128;

/**
 * The connections that fit into the memory limit of a process that is only a member.
 *
 * @param limitBytes 0 or undefined if there is no limit.
 */
export function connectionsWithin(limitBytes: number | undefined, elections: number): number {
  if (!limitBytes) return limits.connectionsMax;
  const { baseBytes, callerBytes, electionBytes } = memoryBudget;
  const fitting = Math.floor((limitBytes - baseBytes - elections * electionBytes) / callerBytes);
  return Math.min(limits.connectionsMax, Math.max(connectionsMin, fitting));
}

interface AddressUsage {
  connections: number;

  pendingHandshakes: number;
  readonly links: TokenBucket;
}

export class PeerLimiter {
  readonly #connectionLimits: Readonly<Record<'per-address' | 'in-all', () => number>>;
  readonly #logger: MemberLogger;
  readonly #nowMs: () => number;
  readonly #throttle: LogThrottle;
  readonly #usageByAddress = new Map<string, AddressUsage>();
  readonly #sockets = new Set<Socket>();
  readonly #usageByLink = new Map<LinkId, AddressUsage>();
  #refusedCount = 0;

  constructor(bounds: ConnectionBounds, logger: MemberLogger, nowMs: () => number) {
    const { perAddressMax = limits.connectionsPerAddressMax, max = () => limits.connectionsMax } =
      bounds;
    this.#connectionLimits = { 'per-address': () => perAddressMax, 'in-all': max };
    this.#logger = logger;
    this.#nowMs = nowMs;
    this.#throttle = new LogThrottle(nowMs);
  }

  /** Connections refused since the start. */
  get refused(): number {
    return this.#refusedCount;
  }

  /** Admits the connection and tracks it until it closes. If a limit is reached, destroys it and returns false. */
  admitConnection(socket: Socket): boolean {
    // A connection without an address has been reset already.
    const address = socket.remoteAddress && plainPeer(socket.remoteAddress);
    const usage = address && this.#usageOf(address);
    if (!usage || this.#refuseIfOverLimit(address, usage)) {
      socket.destroy();
      return false;
    }
    usage.connections++;
    this.#sockets.add(socket);
    socket.once('close', () => {
      usage.connections--;
      this.#sockets.delete(socket);
    });
    return true;
  }

  /**
   * Admits the link and counts it as an unfinished handshake until `releaseLink`. Returns the reason if it is refused.
   */
  admitLink(link: LinkId, address: string): 'too-often' | 'too-many-greetings' | undefined {
    const usage = this.#usageOf(address);
    if (!usage.links.take(this.#nowMs())) return 'too-often';
    if (usage.pendingHandshakes >= peerLimits.pendingHandshakesMax) return 'too-many-greetings';
    usage.pendingHandshakes++;
    this.#usageByLink.set(link, usage);
    return undefined;
  }

  /** Call this when a link has finished its handshake or has closed. Does nothing for outbound links. */
  releaseLink(link: LinkId): void {
    const usage = this.#usageByLink.get(link);
    if (usage !== undefined) usage.pendingHandshakes--;
    this.#usageByLink.delete(link);
  }

  /** @param peer `host:port`, as returned by grpc-js's `getPeer()` */
  disconnect(peer: string): void {
    for (const socket of this.#sockets) {
      if (`${socket.remoteAddress}:${socket.remotePort}` === peer) socket.destroy();
    }
  }

  destroyAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #refuseIfOverLimit(peer: string, { connections }: AddressUsage): boolean {
    const bound = connections >= this.#connectionLimits['per-address']() ? 'per-address' : 'in-all';
    const max = this.#connectionLimits[bound]();
    if (bound === 'in-all' && this.#sockets.size < max) return false;
    this.#refusedCount++;
    // The log is throttled for each limit, not for each address, so that a flood of connections
    // does not also flood the log.
    const suppressed = this.#throttle.admit(bound);
    if (suppressed !== undefined) {
      const fields = { peer, bound, max, suppressed };
      this.#logger.warn(fields, 'connection refused: there are too many');
    }
    return true;
  }

  #usageOf(address: string): AddressUsage {
    const existingUsage = this.#usageByAddress.get(address);
    if (existingUsage !== undefined) return existingUsage;
    if (this.#usageByAddress.size >= peerLimits.addressesMax) this.#evictOldestIdleAddress();
    const links = new TokenBucket(peerLimits.linksOpened, this.#nowMs());
    const usage: AddressUsage = { connections: 0, pendingHandshakes: 0, links };
    this.#usageByAddress.set(address, usage);
    return usage;
  }

  #evictOldestIdleAddress(): void {
    for (const [address, { connections, pendingHandshakes }] of this.#usageByAddress) {
      if (connections + pendingHandshakes > 0) continue;
      this.#usageByAddress.delete(address);
      return;
    }
  }
}

/** `10.0.0.1` for `10.0.0.1:4711`, `::1` for `[::1]:4711`; the whole text if it has no port. */
export function addressOfPeer(peer: string): string {
  return plainPeer(splitAddress(peer).host);
}
