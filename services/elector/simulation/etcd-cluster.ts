/**
 * Adds the faults of a cluster to the model of etcd: it can stop, lose its quorum, be restored, or
 * answer with old data.
 */
import type { VirtualTime } from '@herald/simulator';
import type { ITxnRequest, IWatchCreateRequest, IWatchResponse } from 'etcd3';
import { EtcdModel, type EtcdModelOptions } from './etcd-model/index.ts';
import type { Method, RequestOf, ResponseOf } from '#src/etcd/channel';

/** How often etcd looks for expired leases. */
const expiryIntervalMs = 500;
/** How long bcrypt takes for one password. */
const passwordCheckMs = 80;

const connectionDropped = (): Error => new Error('14 UNAVAILABLE: Connection dropped');

export function isRead({ success = [], failure = [] }: ITxnRequest): boolean {
  return [...success, ...failure].every((each) => each.request_range !== undefined);
}

export class EtcdCluster {
  readonly model: EtcdModel;
  /**
   * How many revisions the next read lags behind. Older etcd can answer a linearizable read with
   * old data.
   */
  staleRevisions = 0;
  readonly #time: VirtualTime;
  readonly #streams = new Set<(error: Error) => void>();
  /** For each lease that no longer exists, the time at which it would have expired. */
  readonly #formerEnds = new Map<bigint, number>();
  readonly #checksUntilMsByMember = new Map<string, number>();
  #state: 'up' | 'down' | 'no-quorum' = 'up';

  constructor(time: VirtualTime, options: Omit<EtcdModelOptions, 'nowMs'>) {
    this.#time = time;
    this.model = new EtcdModel({ ...options, nowMs: () => time.nowMs });
    // Start with a long log, like an etcd that has been in use, so that a restore shows in the
    // log's length.
    this.model.addLogEntries(10_000);
    // Herald must not ask for a serializable read.
    this.model.lagRevisions = 3;
    const expire = (): void => {
      this.#rememberLeases();
      if (this.isUp) this.model.expireLeases();
      time.after(expiryIntervalMs, expire);
    };
    expire();
  }

  get isUp(): boolean {
    return this.#state === 'up';
  }

  /** Until when etcd has promised the lease, even if it was revoked earlier. */
  leaseEndMs(leaseId: bigint): number {
    return this.model.leaseEndsAtMs(leaseId) ?? this.#formerEnds.get(leaseId) ?? -Infinity;
  }

  /** Queues a sign-in at a member, which checks one password at a time. @returns how long its answer is delayed */
  checkPassword(member: string): number {
    const { nowMs } = this.#time;
    const untilMs = Math.max(nowMs, this.#checksUntilMsByMember.get(member) ?? 0) + passwordCheckMs;
    this.#checksUntilMsByMember.set(member, untilMs);
    return untilMs - nowMs;
  }

  /** @param onStale Called if the answer has old data. */
  answer<Of extends Method>(
    method: Of,
    request: RequestOf<Of>,
    token: string,
    onStale: () => void,
  ): ResponseOf<Of> {
    if (this.#state === 'down') throw new Error('14 UNAVAILABLE: connect ECONNREFUSED etcd');
    if (this.#state === 'no-quorum') throw new Error('14 UNAVAILABLE: etcdserver: no leader');
    if (method === 'leaseRevoke') this.#rememberLeases();
    const { model, staleRevisions } = this;
    if (method === 'txn' && staleRevisions > 0 && isRead(request as ITxnRequest)) {
      this.staleRevisions = 0;
      onStale();
      return model.staleTxn(request as ITxnRequest, staleRevisions, token);
    }
    const calls: {
      [Each in Method]: (request: RequestOf<Each>, token: string) => ResponseOf<Each>;
    } = model;
    return calls[method](request, token);
  }

  /** @returns a function that ends the watches */
  watch(
    requests: readonly IWatchCreateRequest[],
    token: string,
    send: (answer: IWatchResponse) => void,
    fail: (error: Error) => void,
  ): () => void {
    if (this.#state === 'down') {
      fail(connectionDropped());
      return () => undefined;
    }
    const cancels = requests.map((request) => this.model.watch(request, send, token));
    const end = (error?: Error): void => {
      this.#streams.delete(end);
      for (const cancel of cancels) cancel();
      if (error !== undefined) fail(error);
    };
    this.#streams.add(end);
    return end;
  }

  breakWatches(): void {
    for (const end of this.#streams) end(connectionDropped());
  }

  /**
   * Stops all members of etcd, and restarts them after `forMs`. `meanwhile` is called just before
   * the restart, to simulate an operator's action.
   */
  stop(forMs: number, meanwhile = (): void => undefined): void {
    if (!this.isUp) return;
    this.#state = 'down';
    this.breakWatches();
    this.#time.after(forMs, () => {
      this.#rememberLeases();
      this.#state = 'up';
      this.model.restart();
      meanwhile();
    });
  }

  loseQuorum(forMs: number): void {
    if (!this.isUp) return;
    this.#state = 'no-quorum';
    this.#time.after(forMs, () => {
      this.#state = 'up';
      this.model.changeLeader();
    });
  }

  /** Revokes a lease that may have been renewed in time. */
  revoke(leaseId: bigint): void {
    this.#rememberLeases();
    this.model.asRoot(() => this.model.leaseRevoke({ ID: String(leaseId) }));
  }

  /** Writes as another user of etcd. Without `leaseId` the key has no lease. */
  put(key: Buffer, value: string, leaseId = 0n): void {
    const put = { key, value: Buffer.from(value), lease: String(leaseId) };
    this.#write({ success: [{ request_put: put }] });
  }

  delete(key: Buffer): void {
    this.#write({ success: [{ request_delete_range: { key } }] });
  }

  grant(ttlSeconds: number): bigint {
    return BigInt(this.model.asRoot(() => this.model.leaseGrant({ TTL: ttlSeconds })).ID);
  }

  #write(request: ITxnRequest): void {
    this.model.asRoot(() => this.model.txn({ compare: [], failure: [], ...request }));
  }

  #rememberLeases(): void {
    for (const id of this.model.leaseIds()) this.#formerEnds.set(id, this.leaseEndMs(id));
  }
}
