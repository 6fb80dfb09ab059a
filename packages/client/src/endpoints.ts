/**
 * What a client knows of the members that it may ask, for all of its elections: seeds, which are never forgotten, and
 * members of a sample. Two connections stand: to the home, which is watched, and to the spare. The others are asked in
 * a random order that stays the same, so that many elections in the same trouble share one new connection.
 */
import { jittered, pickSome } from '@herald/core';
import type { Address, Random, Role } from '@herald/core';
import { clientLimits, endpointTuning as tuning } from './tuning.ts';

interface Endpoint {
  readonly address: Address;
  readonly isSeed: boolean;
  /** Its place in the order, lowest first. */
  turn: number;
  /** False until a sample says otherwise. */
  isElector: boolean;
  /** Ejections since its last answer. */
  failures: number;
  /** Not asked before this, unless nobody else is left; 0 when it is in good standing. */
  ejectedUntilMs: number;
  /** It has too much to do and asked not to be asked before this; 0 when it did not. */
  pushedBackUntilMs: number;
  /** Smoothed; `undefined` until it answered. */
  roundTripMs: number | undefined;
}

export interface EndpointInfo {
  /** `host:port` of the node. */
  readonly address: Address;
  /** Whether it is one of `seeds`. */
  readonly isSeed: boolean;
  /** Whether the client avoids it for now, after failures. */
  readonly ejected: boolean;
  readonly roundTripMs: number | undefined;
}

const nobody: ReadonlySet<string> = new Set();

export class EndpointPool {
  readonly #endpoints = new Map<Address, Endpoint>();
  readonly #random: Random;
  #home: Endpoint | undefined;
  #spare: Endpoint | undefined;
  /** Above every turn so far. New endpoints get a turn below 1. */
  #lastTurn = 1;
  /** Times an endpoint was ejected. */
  ejections = 0;

  constructor(seeds: readonly Address[], random: Random) {
    this.#random = random;
    for (const address of seeds) this.#add(address, true);
  }

  get size(): number {
    return this.#endpoints.size;
  }

  get home(): Address | undefined {
    return this.#home?.address;
  }

  /** Home and spare, as far as there are any. */
  get standing(): readonly Address[] {
    return [this.#home, this.#spare].flatMap((endpoint) => endpoint?.address ?? []);
  }

  /**
   * Whom to ask next: home, spare, other nodes, electors, `avoid`, and last the ejected ones.
   *
   * @param exclude Never these.
   * @param unanswered Questions that brought no answer so far. After one, seeds come before other nodes, because
   *   their user can reach them. After a few, so do electors.
   * @returns `undefined` when all are excluded, or have asked to be left alone.
   */
  pick(nowMs: number, exclude = nobody, avoid?: string, unanswered = 0): Address | undefined {
    return this.#best(nowMs, (endpoint) => {
      const { address, ejectedUntilMs, isElector, isSeed } = endpoint;
      if (exclude.has(address)) return undefined;
      if (ejectedUntilMs > nowMs) return 8;
      if (address === avoid) return 7;
      if (endpoint === this.#home) return 0;
      // Its first failure may be a pause, after which its connection still stands.
      if (endpoint === this.#spare && endpoint.failures < 2) return 1;
      if (isElector) return unanswered >= tuning.electorsAfter ? 3 : 5;
      return isSeed && unanswered > 0 ? 2 : 4;
    });
  }

  /** The next member of that role to which no connection stands. */
  pickNew(nowMs: number, role: Role): Address | undefined {
    return this.#best(nowMs, (endpoint) => {
      const isNew = endpoint !== this.#home && endpoint !== this.#spare;
      const hasRole = endpoint.isElector === (role === 'elector');
      return isNew && hasRole && endpoint.ejectedUntilMs <= nowMs ? 0 : undefined;
    });
  }

  isElector(address: Address): boolean {
    return this.#endpoints.get(address)?.isElector === true;
  }

  isEjected(address: Address, nowMs: number): boolean {
    return (this.#endpoints.get(address)?.ejectedUntilMs ?? 0) > nowMs;
  }

  /** Whether a question to it needs no handshake, as far as the client can know. */
  isConnected(address: Address): boolean {
    const endpoint = this.#endpoints.get(address);
    return endpoint?.failures === 0 && (endpoint === this.#home || endpoint === this.#spare);
  }

  /** Smoothed round trip to an endpoint; 0 while it is not known. */
  roundTripMs(address: Address): number {
    return this.#endpoints.get(address)?.roundTripMs ?? 0;
  }

  /** It answered, whatever the answer was. Its connection is the newest, so it becomes the spare. */
  answered(address: Address, roundTripMs: number): void {
    const endpoint = this.#endpoints.get(address);
    if (endpoint === undefined) return;
    endpoint.failures = 0;
    endpoint.ejectedUntilMs = 0;
    endpoint.pushedBackUntilMs = 0;
    // A quicker one counts at once, because the first one includes a handshake.
    const before = Math.min(endpoint.roundTripMs ?? roundTripMs, roundTripMs);
    endpoint.roundTripMs = before + (roundTripMs - before) * tuning.roundTripWeight;
    endpoint.turn = ++this.#lastTurn;
    this.#home ??= endpoint;
    const hasSpareNode = this.#spare?.failures === 0 && !this.#spare.isElector;
    if (endpoint !== this.#home && !(endpoint.isElector && hasSpareNode)) this.#spare = endpoint;
  }

  /** Its watch has brought an answer, so its connection stands. */
  heardFrom(address: Address, nowMs: number): void {
    const endpoint = this.#endpoints.get(address);
    if (endpoint !== undefined && endpoint.ejectedUntilMs <= nowMs) endpoint.failures = 0;
  }

  /** Makes it the home. The former home becomes the spare. */
  moveTo(address: Address): void {
    // A hint can lead to a member that the sample does not have.
    const endpoint = this.#endpoints.get(address) ?? this.#add(address, false);
    if (endpoint === this.#home) return;
    this.#spare = this.#home;
    this.#home = endpoint;
  }

  /**
   * It did not answer, or what it answered was of no use. Failures during an ejection do not prolong it, because they
   * are the same failure in other elections.
   *
   * @param retryAfterMs For how long it asked to be left alone; 0 when it did not.
   */
  failed(address: Address, nowMs: number, retryAfterMs = 0): void {
    const endpoint = this.#endpoints.get(address);
    if (endpoint === undefined) return;
    // Spread upwards only: what it asked for is the least.
    const pushbackMs = Math.min(tuning.ejectCapMs, retryAfterMs);
    const spread = 1 + tuning.ejectJitter * this.#random();
    endpoint.pushedBackUntilMs = pushbackMs > 0 ? nowMs + pushbackMs * spread : 0;
    // A push-back has come over a connection that stands.
    if (pushbackMs === 0 && endpoint.ejectedUntilMs <= nowMs) endpoint.failures++;
    const ejectMs = Math.min(tuning.ejectCapMs, tuning.ejectBaseMs * 2 ** (endpoint.failures - 1));
    const ejectedUntilMs = nowMs + jittered(ejectMs, tuning.ejectJitter, this.#random);
    endpoint.ejectedUntilMs = Math.max(ejectedUntilMs, endpoint.pushedBackUntilMs);
    endpoint.turn = ++this.#lastTurn;
    this.ejections++;
  }

  /**
   * For how long nobody may be asked, because all there are have asked to be left alone; 0 when
   * somebody may.
   */
  pushbackMs(nowMs: number): number {
    let firstMs = Infinity;
    for (const { pushedBackUntilMs } of this.#endpoints.values()) {
      firstMs = Math.min(firstMs, pushedBackUntilMs);
    }
    return Math.max(0, firstMs - nowMs);
  }

  /** Replaces what was learnt by a random choice of `members`. Seeds, home and spare stay. */
  learn(members: readonly { readonly address: Address; readonly role: Role }[]): void {
    const some = (role: Role, max: number): readonly Address[] => {
      const all = members.filter((member) => member.role === role).map(({ address }) => address);
      return pickSome(all, max, this.#random);
    };
    const chosen = new Set([
      ...this.standing,
      ...some('node', clientLimits.learntEndpointsMax),
      ...some('elector', tuning.electorsMax),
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

  /** The endpoint with the lowest rank, and of those the one whose turn it is. */
  #best(nowMs: number, rankOf: (endpoint: Endpoint) => number | undefined): Address | undefined {
    let best: Endpoint | undefined;
    let bestRank = Infinity;
    for (const endpoint of this.#endpoints.values()) {
      const rank = endpoint.pushedBackUntilMs > nowMs ? undefined : rankOf(endpoint);
      if (rank === undefined || rank > bestRank) continue;
      if (rank === bestRank && best !== undefined && best.turn <= endpoint.turn) continue;
      best = endpoint;
      bestRank = rank;
    }
    return best?.address;
  }

  #add(address: Address, isSeed: boolean): Endpoint {
    const endpoint: Endpoint = {
      address,
      isSeed,
      turn: this.#random(),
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
