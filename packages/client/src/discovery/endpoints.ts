/**
 * The members that a client may ask, shared by all of its elections: the seeds, which are never forgotten, and a sample
 * of the cluster. They are asked in a random but stable order, so that elections that fail over at the same time share
 * one new connection.
 *
 * Rule P13.2: A client keeps two connections to members, however many elections it follows: one to the *home*, which
 * it watches, and one to the *spare*, which it asks next. A request costs a tenth of a handshake, and a leader's
 * crash must not make every client dial. `pickSeedToRetry` and `adaptive-delays.ts` limit further connections.
 */
import { jittered, pickSome, type Address, type Random, type Role } from '@herald/core';
import { clientLimits, endpointTuning as tuning } from '../base/tuning.ts';

interface Endpoint {
  readonly address: Address;
  readonly isSeed: boolean;
  /** The tie-breaker between endpoints of equal rank: the lowest value is picked first. */
  pickOrder: number;
  /** False until a sample of the members lists this endpoint as an elector. */
  isElector: boolean;
  /** How often the endpoint was ejected (avoided after a failure) since its last answer. */
  failures: number;
  /** Until this time the endpoint is asked only as a last resort. 0 if it is not ejected. */
  ejectedUntilMs: number;
  /**
   * Until this time the endpoint is not asked at all, because it is overloaded and has asked the
   * client to wait (a push-back). 0 if it sent no push-back.
   */
  pushedBackUntilMs: number;
  /** The smoothed round trip, or `undefined` until it has answered. */
  roundTripMs: number | undefined;
}

export interface EndpointInfo {
  /** `host:port` of the node. */
  readonly address: Address;
  /** Whether this node is one of the configured `seeds`. */
  readonly isSeed: boolean;
  /** Whether the client currently avoids this node because of failures. */
  readonly ejected: boolean;
  /** The round-trip time to this node, in milliseconds; `undefined` until it has been measured. */
  readonly roundTripMs: number | undefined;
}

const noAddresses: ReadonlySet<string> = new Set();

export class EndpointPool {
  readonly seeds: readonly Address[];
  readonly #endpoints = new Map<Address, Endpoint>();
  readonly #random: Random;
  #home: Endpoint | undefined;
  #spare: Endpoint | undefined;
  /** The highest `pickOrder` assigned so far. New endpoints get a value below 1, so they are picked first. */
  #lastPickOrder = 1;
  #seedRetryAtMs = 0;
  /** How often the client began to avoid an endpoint after a failure. */
  ejections = 0;

  constructor(seeds: readonly Address[], random: Random) {
    this.seeds = seeds;
    this.#random = random;
    for (const address of seeds) this.#add(address, true);
  }

  get size(): number {
    return this.#endpoints.size;
  }

  get home(): Address | undefined {
    return this.#home?.address;
  }

  /** The addresses of the watched member (home) and the fallback member (spare), if they are set. */
  get homeAndSpare(): readonly Address[] {
    return [this.#home, this.#spare].flatMap((endpoint) => endpoint?.address ?? []);
  }

  /**
   * Picks the member to ask next, in this order: home, spare, other nodes, electors, `avoid`,
   * ejected members.
   *
   * @param exclude Members that are never picked.
   * @param unanswered The number of requests without an answer so far. If it is at least 1, seeds
   *   come before other nodes, because the user chose them as reachable. If it is at least
   *   `electorsAfter`, electors also come before other nodes. Among electors, seeds come first.
   * @returns `undefined` if all members are excluded or have sent a push-back.
   */
  pick(nowMs: number, exclude = noAddresses, avoid?: string, unanswered = 0): Address | undefined {
    return this.#bestEndpoint(nowMs, (endpoint) => {
      const { address, ejectedUntilMs, isElector, isSeed } = endpoint;
      if (exclude.has(address)) return undefined;
      if (ejectedUntilMs > nowMs) return 8;
      if (address === avoid) return 7;
      if (endpoint === this.#home) return 0;
      // The backup member (`#spare`) keeps its rank after one failure. It may only have stalled, with its connection
      // still open.
      if (endpoint === this.#spare && endpoint.failures < 2) return 1;
      const isPreferred = isSeed && unanswered > 0;
      if (!isElector) return isPreferred ? 2 : 4;
      return (unanswered >= tuning.electorsAfter ? 3 : 5) + (isPreferred ? 0 : 0.5);
    });
  }

  /**
   * Picks a member of the given kind for a new connection. Skips the watched member, the backup and recently failed
   * members.
   */
  pickNew(nowMs: number, kind: Role | 'seed'): Address | undefined {
    return this.#bestEndpoint(nowMs, (endpoint) => {
      const isNew = endpoint !== this.#home && endpoint !== this.#spare;
      const isOfKind =
        kind === 'seed' ? endpoint.isSeed : endpoint.isElector === (kind === 'elector');
      return isNew && isOfKind && endpoint.ejectedUntilMs <= nowMs ? 0 : undefined;
    });
  }

  /**
   * P13.2: picks a seed to retry, even if it failed recently. Across all elections, only one seed is retried every
   * `seedRetryMs`.
   *
   * @param isUnanswered True if the search has no answer yet. A connected seed is then exempt from that rate limit.
   */
  pickSeedToRetry(nowMs: number, exclude = noAddresses, isUnanswered = true): Address | undefined {
    const isDue = nowMs >= this.#seedRetryAtMs;
    if (isDue) this.#seedRetryAtMs = nowMs + tuning.seedRetryMs;
    return this.#bestEndpoint(nowMs, ({ address, failures, isSeed, roundTripMs }) => {
      const wasAsked = failures > 0 || roundTripMs !== undefined;
      const isWorthAsking = (isUnanswered && this.isConnected(address)) || (wasAsked && isDue);
      return isSeed && isWorthAsking && !exclude.has(address) ? 0 : undefined;
    });
  }

  isElector(address: Address): boolean {
    return this.#endpoints.get(address)?.isElector === true;
  }

  /**
   * Whether `address` is known to be a node. False for an elector, and for an address that is no longer in the pool.
   */
  isNode(address: Address): boolean {
    return this.#endpoints.get(address)?.isElector === false;
  }

  isEjected(address: Address, nowMs: number): boolean {
    return (this.#endpoints.get(address)?.ejectedUntilMs ?? 0) > nowMs;
  }

  /**
   * Whether the client expects an open connection to `address`, so that a request needs no
   * handshake.
   */
  isConnected(address: Address): boolean {
    const endpoint = this.#endpoints.get(address);
    return endpoint?.failures === 0 && (endpoint === this.#home || endpoint === this.#spare);
  }

  /** Smoothed round trip to an endpoint; 0 while it is not known. */
  roundTripMs(address: Address): number {
    return this.#endpoints.get(address)?.roundTripMs ?? 0;
  }

  /**
   * Records a successful request. The endpoint usually becomes the backup (`#spare`), because its connection is the
   * newest.
   */
  answered(address: Address, roundTripMs: number): void {
    const endpoint = this.#endpoints.get(address);
    if (endpoint === undefined) return;
    endpoint.failures = 0;
    endpoint.ejectedUntilMs = 0;
    endpoint.pushedBackUntilMs = 0;
    // A lower sample replaces the average at once, because the first sample is inflated by the handshake.
    const baselineMs = Math.min(endpoint.roundTripMs ?? roundTripMs, roundTripMs);
    endpoint.roundTripMs = baselineMs + (roundTripMs - baselineMs) * tuning.roundTripWeight;
    endpoint.pickOrder = ++this.#lastPickOrder;
    this.#home ??= endpoint;
    const hasSpareNode = this.#spare?.failures === 0 && !this.#spare.isElector;
    if (endpoint !== this.#home && !(endpoint.isElector && hasSpareNode)) this.#spare = endpoint;
  }

  /**
   * Records that a watch of `address` has delivered an answer, which shows that the connection is
   * open.
   */
  recordWatchUpdate(address: Address, nowMs: number): void {
    const endpoint = this.#endpoints.get(address);
    if (endpoint !== undefined && endpoint.ejectedUntilMs <= nowMs) endpoint.failures = 0;
  }

  /** Makes `address` the watched member (`#home`). The previously watched member becomes the backup (`#spare`). */
  moveTo(address: Address): void {
    // A redirect can lead to a member that is not in the pool yet.
    const endpoint = this.#endpoints.get(address) ?? this.#add(address, false);
    if (endpoint === this.#home) return;
    this.#spare = this.#home;
    this.#home = endpoint;
  }

  /**
   * Records a failed request, and avoids (ejects) the endpoint for a while. Further failures in that period do not
   * count, because they only mean that other elections have noticed the same failure.
   *
   * @param retryAfterMs The retry delay that the endpoint requested, or 0.
   */
  failed(address: Address, nowMs: number, retryAfterMs = 0): void {
    const endpoint = this.#endpoints.get(address);
    if (endpoint === undefined) return;
    // Jitter only lengthens the delay, because the server asked for a minimum.
    const pushbackMs = Math.min(tuning.ejectCapMs, retryAfterMs);
    const spread = 1 + tuning.ejectJitter * this.#random();
    endpoint.pushedBackUntilMs = pushbackMs > 0 ? nowMs + pushbackMs * spread : 0;
    // An overload response (push-back) does not count as a failure, because the connection works.
    if (pushbackMs === 0 && endpoint.ejectedUntilMs <= nowMs) endpoint.failures++;
    const ejectMs = Math.min(tuning.ejectCapMs, tuning.ejectBaseMs * 2 ** (endpoint.failures - 1));
    const ejectedUntilMs = nowMs + jittered(ejectMs, tuning.ejectJitter, this.#random);
    endpoint.ejectedUntilMs = Math.max(ejectedUntilMs, endpoint.pushedBackUntilMs);
    endpoint.pickOrder = ++this.#lastPickOrder;
    this.ejections++;
  }

  /** If all members have asked the client to retry later, the time until the first one may be retried. Otherwise 0. */
  pushbackMs(nowMs: number): number {
    let earliestRetryAtMs = Infinity;
    for (const { pushedBackUntilMs } of this.#endpoints.values()) {
      earliestRetryAtMs = Math.min(earliestRetryAtMs, pushedBackUntilMs);
    }
    return Math.max(0, earliestRetryAtMs - nowMs);
  }

  /**
   * Replaces the discovered endpoints with a random sample of `members`. Keeps the seeds, the watched member and its
   * backup.
   */
  learn(members: readonly { readonly address: Address; readonly role: Role }[]): void {
    const sampleByRole = (role: Role, max: number): readonly Address[] => {
      const all = members.filter((member) => member.role === role).map(({ address }) => address);
      return pickSome(all, max, this.#random);
    };
    const chosen = new Set([
      ...this.homeAndSpare,
      ...sampleByRole('node', clientLimits.learntEndpointsMax),
      ...sampleByRole('elector', tuning.electorsMax),
    ]);
    for (const { address, isSeed } of this.#endpoints.values()) {
      if (!isSeed && !chosen.has(address)) this.#endpoints.delete(address);
    }
    for (const { address, role } of members) {
      let endpoint = this.#endpoints.get(address);
      if (chosen.has(address)) endpoint ??= this.#add(address, false);
      if (endpoint !== undefined) endpoint.isElector = role === 'elector';
    }
  }

  list(nowMs: number): readonly EndpointInfo[] {
    return [...this.#endpoints.values()].map(
      ({ address, isSeed, ejectedUntilMs, roundTripMs }) => ({
        address,
        isSeed,
        ejected: ejectedUntilMs > nowMs,
        roundTripMs,
      }),
    );
  }

  /** The endpoint with the lowest rank. Among equal ranks, the lowest `pickOrder` wins. */
  #bestEndpoint(
    nowMs: number,
    rankOf: (endpoint: Endpoint) => number | undefined,
  ): Address | undefined {
    let bestEndpoint: Endpoint | undefined;
    let bestRank = Infinity;
    for (const endpoint of this.#endpoints.values()) {
      const rank = endpoint.pushedBackUntilMs > nowMs ? undefined : rankOf(endpoint);
      if (rank === undefined || rank > bestRank) continue;
      if (
        rank === bestRank &&
        bestEndpoint !== undefined &&
        bestEndpoint.pickOrder <= endpoint.pickOrder
      )
        continue;
      bestEndpoint = endpoint;
      bestRank = rank;
    }
    return bestEndpoint?.address;
  }

  #add(address: Address, isSeed: boolean): Endpoint {
    const endpoint: Endpoint = {
      address,
      isSeed,
      pickOrder: this.#random(),
      isElector: false,
      failures: 0,
      ejectedUntilMs: 0,
      pushedBackUntilMs: 0,
      roundTripMs: undefined,
    };
    this.#endpoints.set(address, endpoint);
    return endpoint;
  }
}
