/** The leases and their deadlines. A lease outlives its deadline until it is revoked, but cannot be renewed then. */
import { refusal } from './refusals.ts';

/**
 * etcd's default election timeout. When etcd's own leader changes, the new one extends every lease
 * by this time.
 */
const electionTimeoutMs = 1_000;
/** One and a half election timeouts, rounded up. */
const ttlSecondsMin = 2;
/** Beyond 2^53 like real ids, so that code which turns an id into a number fails here too. */
const firstId = 0x694d_0000_0000_0001n;

export interface Lease {
  readonly id: string;
  readonly ttlSeconds: number;
  endsAtMs: number;
}

export class Leases {
  readonly #nowMs: () => number;
  readonly #byId = new Map<string, Lease>();
  /** A restore does not reset this counter, because etcd derives its lease ids from the time. */
  #nextId = firstId;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get(id: string): Readonly<Lease> | undefined {
    return this.#byId.get(id);
  }

  all(): readonly Readonly<Lease>[] {
    return [...this.#byId.values()];
  }

  /** With the id `0`, etcd chooses one. */
  grant(wantedId: string, wantedSeconds: number): Readonly<Lease> {
    const id = wantedId === '0' ? String(this.#nextId++) : wantedId;
    if (this.#byId.has(id)) throw refusal('leaseExists');
    const ttlSeconds = Math.max(ttlSecondsMin, wantedSeconds);
    const lease = { id, ttlSeconds, endsAtMs: this.#nowMs() + ttlSeconds * 1_000 };
    this.#byId.set(id, lease);
    return lease;
  }

  /** Returns the TTL in seconds, or 0 if the lease is unknown or has expired. */
  renew(id: string): number {
    const lease = this.#byId.get(id);
    if (lease === undefined || lease.endsAtMs <= this.#nowMs()) return 0;
    lease.endsAtMs = this.#nowMs() + lease.ttlSeconds * 1_000;
    return lease.ttlSeconds;
  }

  /** The lease's remaining time in whole seconds, or -1 for an unknown lease. */
  secondsLeft(id: string): number {
    const lease = this.#byId.get(id);
    return lease === undefined ? -1 : Math.trunc((lease.endsAtMs - this.#nowMs()) / 1_000);
  }

  remove(id: string): void {
    if (!this.#byId.delete(id)) throw refusal('leaseNotFound');
  }

  /** The expired leases, sorted by deadline. */
  expired(): readonly Readonly<Lease>[] {
    const nowMs = this.#nowMs();
    const expired = this.all().filter(({ endsAtMs }) => endsAtMs <= nowMs);
    return expired.sort((one, other) => one.endsAtMs - other.endsAtMs);
  }

  /**
   * Only etcd's leader knows the deadlines, so a new leader resets all leases to their full time,
   * even expired ones.
   */
  startAgain(): void {
    const fromMs = this.#nowMs() + electionTimeoutMs;
    for (const lease of this.#byId.values()) lease.endsAtMs = fromMs + lease.ttlSeconds * 1_000;
  }

  replaceAll(leases: readonly Readonly<Lease>[]): void {
    this.#byId.clear();
    for (const lease of leases) this.#byId.set(lease.id, { ...lease });
  }
}
