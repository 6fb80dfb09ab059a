/**
 * Reads and watches the elections of an elector in etcd: one read and one watch for all of them. A
 * watch only reports *that* something has changed. The state is then fetched in one linearizable
 * read. So a watch that breaks, is compacted away or falls silent costs one more read, and nothing
 * else. Elections that etcd refuses are left out of both (`read-plan.ts`).
 */
import { isDeepStrictEqual } from 'node:util';
import { Backoff, type ElectionName, type HeldRecord } from '@herald/core';
import { pace } from '../config.ts';
import { ElectorError } from '../errors.ts';
import { isRefusedForKeys } from '../etcd/etcd-errors.ts';
import type { EtcdKey, KeyHead, KeysRead, LeaseTimeToLive } from '../etcd/etcd.ts';
import type { CallLimits } from '../etcd/session.ts';
import type { KeyChange } from '../etcd/watch.ts';
import { Changes, isAborted } from '../time/wait.ts';
import type { LoopContext } from './context.ts';
import { candidatesPrefix } from './candidate.ts';
import { CandidateValues } from './candidate-values.ts';
import { contradiction } from './decide.ts';
import { ElectionCache, type CandidateKey } from './election-cache.ts';
import { shouldReadIncrementally, provesNoDeletion, ownKeysOf, type OwnKeys } from './own-keys.ts';
import { findPlan, fullPlan, type ReadPlan } from './read-plan.ts';

/** All elections as one linearizable read of etcd showed them. Their keys are in the cache. */
export interface ElectionsRead {
  /** The generation of etcd's data. An operator increases it after etcd is wiped or restored. */
  readonly lineage: number;
  /** etcd's revision at the read. */
  readonly revision: bigint;
  /** Elections whose keys have changed since the last read. */
  readonly changed: ReadonlySet<ElectionName>;
  /** The records that the local gossip member held before the read began. */
  readonly gossipBefore: ReadonlyMap<ElectionName, HeldRecord | undefined>;
}

export interface RenewalRead extends OwnKeys {
  /** The ranges that were read. */
  readonly plan: ReadPlan;
}

/** An election's candidates before and after a change that the watch reported. */
interface ElectionChange {
  readonly election: ElectionName;
  readonly before: readonly CandidateKey[];
  readonly after: readonly CandidateKey[];
}

/** A lease's remaining TTL, counted from when the request was sent, because the response may have been delayed. */
export interface DatedTimeToLive extends LeaseTimeToLive {
  readonly askedAtMs: number;
  readonly termAgeMs: number;
}

export class ElectionReader {
  readonly cache: ElectionCache;
  readonly #elections: readonly ElectionName[];
  readonly #context: LoopContext;
  readonly #values: CandidateValues;
  readonly #onSetAside: (election: ElectionName) => void;
  /** The key ranges that are read and watched. */
  #plan: ReadPlan;
  /** New key ranges found by `keepProbing`. They apply from the next read, so a running read is not affected. */
  #nextPlan: ReadPlan | undefined;
  readonly #planChanges = new Changes();
  /** Aborts the etcd watch on the current plan's key ranges. */
  #watching: AbortController | undefined;
  /** The earliest time to search for readable elections again, after etcd has refused all of them. */
  #searchAtMs = 0;
  readonly #searchBackoff: Backoff;
  /** Elections whose keys have changed since the last read that was returned. */
  #changed = new Set<ElectionName>();
  readonly #timeToLiveReads = new Map<bigint, Promise<DatedTimeToLive>>();
  /** etcd's raft term, and the time at which a read first showed that term. */
  #term = { raftTerm: '', sinceMs: 0 };

  /**
   * @param onSetAside Called when an election is left out of the reads, before the cache forgets
   *   its keys.
   */
  constructor(
    elections: readonly ElectionName[],
    context: LoopContext,
    onSetAside: (election: ElectionName) => void,
  ) {
    const { clusterPath, etcd, random } = context;
    this.#elections = elections;
    this.#context = context;
    const prefixes = new Map(elections.map((each) => [candidatesPrefix(clusterPath, each), each]));
    this.cache = new ElectionCache(prefixes);
    this.#values = new CandidateValues(etcd, (key) => this.cache.electionOf(key) !== undefined);
    this.#onSetAside = onSetAside;
    this.#plan = fullPlan(clusterPath, elections);
    this.#searchBackoff = new Backoff({ ...pace.probeBackoff, random });
  }

  /** Elections that reads leave out, each with etcd's reason. */
  get setAside(): ReadonlyMap<ElectionName, string> {
    return this.#plan.setAside;
  }

  /**
   * Returns everything that was committed before this call, except in elections that are left out
   * because etcd refuses them.
   *
   * @throws ElectorError
   */
  async read(): Promise<ElectionsRead> {
    if (this.#nextPlan !== undefined) this.#adopt(this.#nextPlan);
    try {
      return await this.#read();
    } catch (error) {
      const { clock } = this.#context;
      if (!isRefusedForKeys(error) || clock.nowMs() < this.#searchAtMs) throw error;
      const plan = await this.#findPlan();
      if (plan.calls.length === 0) {
        this.#searchAtMs = clock.nowMs() + this.#searchBackoff.nextMs();
        throw error;
      }
      this.#searchBackoff.reset();
      this.#adopt(plan);
      return this.#read();
    }
  }

  /**
   * Reads the keys on the lease linearizably, as part of a renewal, and checks that etcd was not wiped or restored. The
   * cache is not modified, so this can run concurrently with `read` and with other renewals.
   *
   * @throws ElectorError
   */
  async readOwnKeys(
    leaseId: bigint,
    last: RenewalRead | undefined,
    limits: CallLimits,
  ): Promise<RenewalRead> {
    const { gossip, lineageTracker } = this.#context;
    const gossipBefore = new Map(this.#elections.map((each) => [each, gossip.held(each)]));
    const plan = this.#plan;
    const base = last?.plan === plan && shouldReadIncrementally(last) ? last : undefined;
    const since = base === undefined ? 0n : base.revision + 1n;
    const read = await lineageTracker.verify(
      () => this.#fetchNames(plan.calls, since, limits),
      limits,
    );
    if (read === undefined || plan !== this.#plan || (base && !provesNoDeletion(base, read))) {
      return this.readOwnKeys(leaseId, undefined, limits);
    }
    const keys = ownKeysOf(leaseId, read, base);
    for (const { createRevision, key, modRevision } of keys.heads.values()) {
      const election = this.cache.electionOf(key);
      const known = election && gossipBefore.get(election)?.sealed.record.version;
      // P2.4: gossip has a newer revision of this key. `read()` determines whether etcd lags or was restored.
      if (
        known?.lineage === read.lineage &&
        known.epoch === createRevision &&
        known.sequence > modRevision
      ) {
        throw new ElectorError('ETCD_UNREACHABLE', `etcd answered with old data of ${key}`);
      }
    }
    return { ...keys, plan };
  }

  /**
   * Yields the changes after the last read, until `signal` aborts or other ranges have to be
   * watched.
   */
  async *watch(signal: AbortSignal): AsyncGenerator<readonly ElectionChange[], void, undefined> {
    if (signal.aborted) return;
    const watching = new AbortController();
    this.#watching = watching;
    const stop = (): void => {
      watching.abort();
    };
    signal.addEventListener('abort', stop);
    try {
      const [ranges, from] = [this.#plan.calls.flat(), this.cache.revision + 1n];
      for await (const changes of this.#context.etcd.watch(ranges, from, watching.signal)) {
        yield this.#apply(changes);
      }
    } finally {
      signal.removeEventListener('abort', stop);
    }
  }

  /**
   * As long as etcd refuses to read some elections, retries them with back-off. This runs concurrently with the regular
   * reads, so it delays no other election.
   *
   * @param onFound Called when the next read will have another plan.
   */
  async keepProbing(signal: AbortSignal, onFound: () => void): Promise<void> {
    const { clock, clusterPath, logger, random } = this.#context;
    const full = fullPlan(clusterPath, this.#elections);
    const backoff = new Backoff({ ...pace.probeBackoff, random });
    while (!signal.aborted) {
      if (isDeepStrictEqual(this.#plan, full)) {
        backoff.reset();
        await this.#planChanges.next(signal);
      }
      await clock.sleep(backoff.nextMs(), signal);
      if (isAborted(signal)) return;
      const before = this.#plan;
      try {
        const plan = await this.#findPlan();
        const isNewPlan = plan.calls.length > 0 && !isDeepStrictEqual(plan.calls, before.calls);
        if (!isNewPlan || this.#plan !== before) continue;
        this.#nextPlan = plan;
        onFound();
      } catch (error) {
        // If the failure also affects the other elections, the regular read reports it.
        logger.debug({ err: error }, 'elections that are set aside were not probed');
      }
    }
  }

  /**
   * Returns the remaining time of a lease, and how long etcd is known to have been in its raft
   * term. Concurrent calls for the same lease share one request.
   *
   * @throws ElectorError
   */
  timeToLiveOf(leaseId: bigint): Promise<DatedTimeToLive> {
    const request =
      this.#timeToLiveReads.get(leaseId) ??
      this.#readTimeToLive(leaseId).finally(() => this.#timeToLiveReads.delete(leaseId));
    this.#timeToLiveReads.set(leaseId, request);
    return request;
  }

  async #readTimeToLive(leaseId: bigint): Promise<DatedTimeToLive> {
    const { clock, etcd } = this.#context;
    const askedAtMs = clock.nowMs();
    const timeToLive = await etcd.timeToLive(leaseId);
    const { raftTerm, sinceMs } = this.#term;
    return {
      ...timeToLive,
      askedAtMs,
      termAgeMs: timeToLive.raftTerm === raftTerm ? askedAtMs - sinceMs : 0,
    };
  }

  /**
   * A read can show a leader that gossip reports as already replaced, either because the read is stale or because etcd
   * was restored. To tell these apart, the read is repeated after etcd's current revision has been confirmed.
   */
  async #read(): Promise<ElectionsRead> {
    let read = await this.#readOnce();
    if (this.#contradictsGossip(read)) {
      const { gossipBefore } = read;
      await this.#context.lineageTracker.catchUp();
      read = { ...(await this.#readOnce()), gossipBefore };
    }
    const changed = this.#changed;
    this.#changed = new Set();
    return { ...read, changed };
  }

  #contradictsGossip({ gossipBefore, lineage, revision }: Omit<ElectionsRead, 'changed'>): boolean {
    for (const [election, held] of gossipBefore) {
      if (held === undefined) continue;
      const view = { candidates: this.cache.of(election).candidates, lineage, revision };
      if (contradiction(view, held.sealed.record.version) !== undefined) return true;
    }
    return false;
  }

  async #readOnce(): Promise<Omit<ElectionsRead, 'changed'>> {
    const { clock, lineageTracker, gossip } = this.#context;
    const { cache } = this;
    try {
      for (;;) {
        const gossipBefore = new Map(this.#elections.map((each) => [each, gossip.held(each)]));
        const { since } = cache;
        const read = await lineageTracker.verify(() => this.#fetch(this.#plan.calls, since));
        // An operator started a new generation of etcd's data (lineage) during the read, so read again.
        if (read === undefined) continue;
        const changed = cache.applyRead(read, since);
        if (changed === undefined) continue;
        for (const election of changed) this.#changed.add(election);
        if (changed.size > 0) this.#values.keepOnly((key) => cache.has(key));
        const { lineage, raftTerm, revision } = read;
        if (raftTerm !== this.#term.raftTerm) this.#term = { raftTerm, sinceMs: clock.nowMs() };
        return { lineage, revision, gossipBefore };
      }
    } catch (error) {
      cache.invalidate();
      throw error;
    }
  }

  async #fetch(calls: ReadPlan['calls'], since: bigint): Promise<KeysRead<EtcdKey | KeyHead>> {
    return this.#values.addTo(await this.#fetchNames(calls, since));
  }

  /** The first call is linearizable, and all others read at its revision. */
  async #fetchNames(
    [first = [], ...others]: ReadPlan['calls'],
    since: bigint,
    limits?: CallLimits,
  ): Promise<KeysRead> {
    const { etcd, lineageTracker } = this.#context;
    let read = await etcd.readKeys(lineageTracker.markKey, first, since, limits);
    const { revision } = read;
    const parts = await Promise.all(
      others.map((ranges) =>
        etcd.readKeys(lineageTracker.markKey, ranges, since, limits, revision),
      ),
    );
    for (const { clusterId, count, keys, markKey } of parts) {
      if (clusterId !== read.clusterId || markKey?.modRevision !== read.markKey?.modRevision) {
        throw new ElectorError('ETCD_UNREACHABLE', 'etcd was replaced during a read');
      }
      read = { ...read, count: read.count + count, keys: [...read.keys, ...keys] };
    }
    return read;
  }

  #findPlan(): Promise<ReadPlan> {
    const { clusterPath } = this.#context;
    return findPlan(clusterPath, this.#elections, (ranges) => this.#fetch([ranges], 0n));
  }

  #adopt(plan: ReadPlan): void {
    const { logger } = this.#context;
    const before = this.setAside;
    this.#plan = plan;
    this.#nextPlan = undefined;
    this.cache.invalidate();
    this.#watching?.abort();
    this.#planChanges.notify();
    for (const [election, trouble] of plan.setAside) {
      if (before.has(election)) continue;
      logger.warn({ election, trouble }, 'election set aside, because etcd refuses to show it');
      this.#onSetAside(election);
    }
    for (const election of before.keys()) {
      if (!plan.setAside.has(election)) logger.info({ election }, 'election can be read again');
    }
  }

  #apply(changes: readonly KeyChange[]): readonly ElectionChange[] {
    const before = new Map<ElectionName, readonly CandidateKey[]>();
    for (const change of changes) {
      const election = this.cache.electionOf(change.key);
      if (election === undefined) continue;
      const { candidates } = this.cache.of(election);
      if (this.cache.applyChange(change) && !before.has(election)) before.set(election, candidates);
    }
    return [...before].map(([election, candidates]) => ({
      election,
      before: candidates,
      after: this.cache.of(election).candidates,
    }));
  }
}
