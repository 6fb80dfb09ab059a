/**
 * The candidates of each election, as etcd showed them last. Pure.
 *
 * A read asks for the keys that were changed since the last one, and for the number of all keys. After that, all that
 * is there is known, and perhaps keys that are gone. So if as many are known as there are, the cache is proven. If not,
 * a deletion was missed, and everything is read.
 *
 * Two facts of etcd carry this: the count of a range ignores `min_mod_revision` (`apply.go`, `pruneKVs`), and the ranges of
 * one transaction show one revision. Progress notifications of a watch would be cheaper, but they can overtake events
 * (etcd-io/etcd#15220).
 */
import { assert } from '@herald/core';
import type { ElectionName } from '@herald/core';
import type { EtcdKey, KeyHead, KeysRead } from '../etcd/etcd.ts';
import type { KeyChange } from '../etcd/watch.ts';
import { readProposal } from './candidate.ts';
import type { Proposal } from './candidate.ts';

export interface CandidateKey extends EtcdKey {
  readonly proposal: Proposal;
}

/** The keys of one election. */
export interface ElectionKeys {
  /** The leader first: the lowest create revision leads. */
  readonly candidates: readonly CandidateKey[];
  /**
   * Keys of candidates that hang on no lease, as mirrors and backups by get and put leave them. No elector owns them, and they
   * would stay for ever.
   */
  readonly strays: readonly EtcdKey[];
  /** Revision of the last deletion that is known; 0: of none. */
  readonly deletedAt: bigint;
}

/** What the next read has to agree with. Otherwise it is of another history, or of less. */
interface Proof extends Pick<KeysRead, 'clusterId' | 'raftTerm' | 'revision'> {
  readonly markRevision: bigint | undefined;
}

export class ElectionCache {
  readonly #elections: ReadonlyMap<string, ElectionName>;
  /** All keys in the ranges that are read, with the revision of their last change. */
  readonly #known = new Map<string, bigint>();
  /** Those directly below an election. */
  readonly #keys = new Map<ElectionName, Map<string, CandidateKey>>();
  /** Deletions that were reported, and that no read has shown yet. */
  readonly #deletions = new Map<string, bigint>();
  readonly #deletedAt = new Map<ElectionName, bigint>();
  /** Made from the others when it is asked for. */
  readonly #byElection = new Map<ElectionName, ElectionKeys>();
  readonly #changed = new Set<ElectionName>();
  /** Revision of the last change that was reported. */
  #reportedRevision = 0n;
  #proof: Proof | undefined;

  /** @param elections By what the keys of their candidates start with. */
  constructor(elections: ReadonlyMap<string, ElectionName>) {
    this.#elections = elections;
  }

  /** Keys that were changed before this revision need not be read again; 0: all have to be read. */
  get since(): bigint {
    return this.#proof === undefined ? 0n : this.#proof.revision + 1n;
  }

  /** Of the read that proved the cache; 0 while it is not proven. */
  get revision(): bigint {
    return this.#proof?.revision ?? 0n;
  }

  /** Whether the last read shows all changes that were reported. */
  get isUpToDate(): boolean {
    return this.#proof !== undefined && this.#proof.revision >= this.#reportedRevision;
  }

  /** Lets the next read ask for everything: after a failure it may be another etcd that answers. */
  invalidate(): void {
    this.#proof = undefined;
  }

  /** For another history of etcd, in which these revisions are yet to come. The next read asks for everything. */
  forgetRevisions(): void {
    this.invalidate();
    this.#keepOnly(new Set());
    this.#deletions.clear();
    this.#deletedAt.clear();
    this.#byElection.clear();
    this.#reportedRevision = 0n;
  }

  /**
   * Takes a read that asked for what was changed from `since` on, with the values of the candidates' keys.
   *
   * @returns the elections whose keys have changed since the last call; undefined when everything has to be read
   */
  applyRead(
    read: KeysRead<EtcdKey | KeyHead>,
    since: bigint,
  ): ReadonlySet<ElectionName> | undefined {
    const { clusterId, count, keys, markKey, raftTerm, revision } = read;
    const markRevision = markKey?.modRevision;
    const proof = { clusterId, raftTerm, revision, markRevision };
    const isWhole = since === 0n;
    if (!isWhole && !this.#isContinuedBy(proof)) {
      this.#proof = undefined;
      return undefined;
    }
    if (isWhole) this.#keepOnly(new Set(keys.map(({ key }) => key)));
    for (const [key, deletedAt] of this.#deletions) {
      if (deletedAt > revision) continue;
      // It is certain. A key that was created again since then is among the changes.
      if ((this.#known.get(key) ?? deletedAt) < deletedAt) this.#remove(key);
      this.#deletions.delete(key);
    }
    for (const key of keys) this.#put(key);
    if (!isWhole && this.#known.size !== count) {
      this.#proof = undefined;
      return undefined;
    }
    this.#proof = proof;
    const changed = new Set(this.#changed);
    this.#changed.clear();
    return changed;
  }

  /**
   * Takes a change that the watch reports, or a deletion of our own that etcd has confirmed.
   *
   * @returns whether it is news
   */
  applyChange({ key, revision, isDeleted }: KeyChange): boolean {
    const election = this.electionOf(key);
    if (election === undefined) return false;
    if (isDeleted && revision > (this.#deletedAt.get(election) ?? 0n)) {
      this.#deletedAt.set(election, revision);
      this.#byElection.delete(election);
    }
    if (revision <= this.revision) return false; // a read has shown it
    if (isDeleted) this.#deletions.set(key, revision);
    if (revision > this.#reportedRevision) this.#reportedRevision = revision;
    this.#touch(election);
    return true;
  }

  /** Only keys directly below an election are its own. Deeper ones belong to other users, whose prefix lies there. */
  electionOf(key: string): ElectionName | undefined {
    return this.#elections.get(key.slice(0, key.lastIndexOf('/') + 1));
  }

  /** As it was read last, less the candidates whose deletion was reported since. */
  of(election: ElectionName): ElectionKeys {
    const keys = this.#byElection.get(election) ?? this.#collect(election);
    this.#byElection.set(election, keys);
    return keys;
  }

  /** Whether the key is there, as far as is known. */
  has(key: string): boolean {
    const changedAt = this.#known.get(key);
    return changedAt !== undefined && (this.#deletions.get(key) ?? 0n) <= changedAt;
  }

  #collect(election: ElectionName): ElectionKeys {
    const keys = [...(this.#keys.get(election)?.values() ?? [])].filter(({ key }) => this.has(key));
    return {
      candidates: keys.filter(({ leaseId }) => leaseId !== 0n).sort(byCreation),
      strays: keys.filter(({ leaseId }) => leaseId === 0n),
      deletedAt: this.#deletedAt.get(election) ?? 0n,
    };
  }

  #isContinuedBy({ clusterId, markRevision, raftTerm, revision }: Proof): boolean {
    const proof = this.#proof;
    return (
      proof?.clusterId === clusterId &&
      proof.markRevision === markRevision &&
      // An etcd that was restored begins its terms anew.
      proof.raftTerm === raftTerm &&
      proof.revision <= revision
    );
  }

  #keepOnly(names: ReadonlySet<string>): void {
    for (const key of this.#known.keys()) if (!names.has(key)) this.#remove(key);
  }

  #put(key: EtcdKey | KeyHead): void {
    this.#known.set(key.key, key.modRevision);
    const election = this.electionOf(key.key);
    if (election === undefined) return;
    assert('value' in key, 'the value of a candidate was fetched');
    const keys = this.#keys.get(election) ?? new Map<string, CandidateKey>();
    this.#keys.set(election, keys);
    const { createRevision, modRevision, value } = keys.get(key.key) ?? {};
    const isSame = createRevision === key.createRevision && modRevision === key.modRevision;
    // Two histories of etcd can share revisions.
    if (isSame && value === key.value) return;
    keys.set(key.key, { ...key, proposal: readProposal(key.value, key.leaseId) });
    this.#touch(election);
  }

  #remove(key: string): void {
    this.#known.delete(key);
    const election = this.electionOf(key);
    if (election === undefined) return;
    this.#keys.get(election)?.delete(key);
    this.#touch(election);
  }

  #touch(election: ElectionName): void {
    this.#changed.add(election);
    this.#byElection.delete(election);
  }
}

/**
 * Only a transaction that no recipe makes gives two candidates of an election one create revision. Then the key's name
 * decides, so that all electors see the same leader.
 */
function byCreation(a: EtcdKey, b: EtcdKey): number {
  if (a.createRevision !== b.createRevision) return a.createRevision < b.createRevision ? -1 : 1;
  return a.key < b.key ? -1 : 1;
}
