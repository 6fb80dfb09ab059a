/**
 * Reads and watches the elections of an elector in etcd: one read and one watch for all of them. A watch only reports *that*
 * something has changed. What holds is then read, linearizably and in one piece. So a watch that breaks, is compacted away or
 * falls silent costs one more read, and nothing else.
 */
import type { ElectionName, HeldRecord } from '@herald/core';
import { electorLimits, pace } from '../config.ts';
import type { LeaseLife } from '../etcd/etcd.ts';
import type { KeyChange } from '../etcd/watch.ts';
import type { CampaignOptions } from './campaign.ts';
import { candidatesPrefix } from './candidate.ts';
import { ElectionCache } from './election-cache.ts';
import type { CandidateKey } from './election-cache.ts';

/** All elections as one linearizable read of etcd showed them. Their keys are in the cache. */
export interface ElectionsRead {
  /** Of etcd's histories, the one that was read. */
  readonly lineage: number;
  /** etcd's revision at the read. */
  readonly revision: bigint;
  /** Elections whose keys have changed since the last read. */
  readonly changed: ReadonlySet<ElectionName>;
  /** What the gossip tier knew before the read began. */
  readonly gossipBefore: ReadonlyMap<ElectionName, HeldRecord | undefined>;
}

/** What the watch reports of an election: its candidates before and after. */
export interface ElectionChange {
  readonly election: ElectionName;
  readonly before: readonly CandidateKey[];
  readonly after: readonly CandidateKey[];
}

export class ElectionReader {
  readonly cache: ElectionCache;
  readonly #elections: readonly ElectionName[];
  readonly #options: CampaignOptions;
  /** What is read and watched: each election, or the whole cluster where that is less to ask for. */
  readonly #prefixes: readonly string[];
  readonly #lives = new Map<bigint, Promise<LeaseLife>>();
  /** etcd's raft term, and since when the reads show it. */
  #term = { raftTerm: '', sinceMs: 0 };

  constructor(elections: readonly ElectionName[], options: CampaignOptions) {
    const { clusterPath } = options;
    this.#elections = elections;
    this.#options = options;
    const prefixes = new Map(elections.map((each) => [candidatesPrefix(clusterPath, each), each]));
    this.cache = new ElectionCache(prefixes);
    const isFew = prefixes.size <= electorLimits.rangesPerReadMax;
    this.#prefixes = isFew ? [...prefixes.keys()] : [`${clusterPath}/`];
  }

  /**
   * Shows all that was committed before this call.
   *
   * @throws ElectorError
   */
  async read(): Promise<ElectionsRead> {
    const { clock, etcd, history, gossip } = this.#options;
    const { cache } = this;
    try {
      for (;;) {
        const gossipBefore = new Map(this.#elections.map((each) => [each, gossip.leader(each)]));
        const { since } = cache;
        const read = await history.verify(
          () => etcd.readKeys(history.markKey, this.#prefixes, since, this.#limits),
          this.#limits,
        );
        // The lineage was raised meanwhile, so what was read is over.
        if (read === undefined) continue;
        const changed = cache.applyRead(read, since);
        if (changed === undefined) continue;
        const { lineage, raftTerm, revision } = read;
        if (raftTerm !== this.#term.raftTerm) this.#term = { raftTerm, sinceMs: clock.nowMs() };
        return { lineage, revision, changed, gossipBefore };
      }
    } catch (error) {
      cache.invalidate();
      throw error;
    }
  }

  /** Reports what happens after the last read, until `signal` aborts. */
  async *watch(signal: AbortSignal): AsyncGenerator<readonly ElectionChange[], void, undefined> {
    const from = this.cache.revision + 1n;
    for await (const changes of this.#options.etcd.watch(this.#prefixes, from, signal)) {
      yield this.#apply(changes);
    }
  }

  /**
   * What is left of a lease, and for how long etcd has been in that raft term, as far as is known. Calls for the same lease
   * at the same time share the answer.
   *
   * @throws ElectorError
   */
  async lifeOf(leaseId: bigint): Promise<LeaseLife & { readonly termAgeMs: number }> {
    const { clock, etcd } = this.#options;
    const reading =
      this.#lives.get(leaseId) ??
      etcd.life(leaseId, this.#limits).finally(() => this.#lives.delete(leaseId));
    this.#lives.set(leaseId, reading);
    const life = await reading;
    const isOfTerm = life.raftTerm === this.#term.raftTerm;
    return { ...life, termAgeMs: isOfTerm ? clock.nowMs() - this.#term.sinceMs : 0 };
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

  get #limits(): { readonly timeoutMs: number } {
    return { timeoutMs: pace.callTimeoutMs(this.#options.ttlSeconds * 1_000) };
  }
}
