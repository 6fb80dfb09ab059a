/** P13: what one client asks of the members, in trouble and afterwards. */
import type { Address } from '@herald/core';
import { BrokenPromise } from '../checks/broken-promise.ts';
import type { Cluster } from './cluster.ts';
import { stranger } from './member.ts';
import type { RequestKind } from './network.ts';

/**
 * The most that a client may cost in any window, whatever happens. Requests are for each election: some 40 searches
 * after back-offs, and four requests to each of 40 members whose ejections end. Each member may cost a handshake.
 */
const windowMs = 10_000;
const limits = { requests: 200, handshakes: 60 };

export interface Cost {
  readonly requests: number;
  readonly handshakes: number;
}

export class CostCheck {
  /** The highest cost of a window. */
  readonly figures = { requests: 0, handshakes: 0 };
  readonly #cluster: Cluster;
  readonly #times = { requests: [] as number[], handshakes: [] as number[] };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** @throws BrokenPromise */
  onDial(address: Address): void {
    if (address === stranger) throw new BrokenPromise('P13', 'the client has dialled a stranger');
  }

  /** @throws BrokenPromise */
  onRequest(kind: RequestKind): void {
    // A call with `verify` asks an elector by design.
    if (kind !== 'confirm') this.#count('requests', this.#cluster.setting.elections);
  }

  /** @throws BrokenPromise */
  onHandshake(): void {
    this.#count('handshakes', 1);
  }

  /** @throws BrokenPromise if the time since `sinceMs` has cost more than `allowed`. */
  demand(what: string, sinceMs: number, allowed: Cost): void {
    for (const kind of ['requests', 'handshakes'] as const) {
      const count = this.#since(kind, sinceMs);
      if (count > allowed[kind])
        throw new BrokenPromise('P13', `${count} ${kind} ${what}, of ${allowed[kind]} allowed`);
    }
  }

  #since(kind: keyof Cost, sinceMs: number): number {
    const times = this.#times[kind];
    return times.length - 1 - times.findLastIndex((atMs) => atMs < sinceMs);
  }

  #count(kind: keyof Cost, sharers: number): void {
    const { nowMs } = this.#cluster.time;
    this.#times[kind].push(nowMs);
    const count = this.#since(kind, nowMs - windowMs) / sharers;
    this.figures[kind] = Math.max(this.figures[kind], count);
    if (count > limits[kind]) throw new BrokenPromise('P13', `${count} ${kind} in ${windowMs} ms`);
  }
}
