/**
 * The keys and their history. Almost every read is of the present, so the present is a sorted list, and the past is
 * computed by undoing changes.
 */
import type { IKeyValue } from 'etcd3';
import { contains, type KeyRange } from './key-range.ts';

/** One version of a key. It never changes, so answers and snapshots share it. */
export interface Entry {
  readonly name: string;
  readonly kv: Readonly<IKeyValue>;
  readonly createRevision: number;
  readonly modRevision: number;
}

export interface Change {
  readonly revision: number;
  readonly name: string;
  readonly key: Buffer;
  readonly before: Entry | undefined;
  /** Undefined for a deletion. */
  readonly after: Entry | undefined;
}

export class Store {
  #entries: Entry[] = [];
  /** The changes since the compaction, oldest first. */
  #changes: Change[] = [];
  #uncommitted: Change[] = [];
  #revision = 1;
  #compactedRevision = 0;

  /** A transaction sees its own revision from its first change on. */
  get revision(): number {
    return this.#revision + (this.#uncommitted.length > 0 ? 1 : 0);
  }

  /** The oldest revision that can be read, or 0 before the first compaction. */
  get compactedRevision(): number {
    return this.#compactedRevision;
  }

  get(name: string): Entry | undefined {
    const entry = this.#entries[this.#indexOf(name)];
    return entry?.name === name ? entry : undefined;
  }

  /** Returns the keys sorted by name. */
  read(range: KeyRange, revision = this.revision): readonly Entry[] {
    const present = this.#entries.slice(this.#indexOf(range.from), this.#indexOf(range.to));
    if (revision >= this.revision) return present;
    const past = new Map(present.map((entry) => [entry.name, entry]));
    for (const { name, before } of this.changesFrom(revision + 1).reverse()) {
      if (!contains(range, name)) continue;
      if (before === undefined) past.delete(name);
      else past.set(name, before);
    }
    return [...past.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
  }

  attachedTo(leaseId: string): readonly Entry[] {
    return this.#entries.filter(({ kv }) => kv.lease === leaseId);
  }

  changesFrom(revision: number): Change[] {
    return this.#changes.slice(this.#changes.findLastIndex((each) => each.revision < revision) + 1);
  }

  put(name: string, value: Buffer, leaseId: string): void {
    const before = this.get(name);
    const revision = this.#revision + 1;
    const createRevision = before?.createRevision ?? revision;
    const kv = {
      key: before?.kv.key ?? Buffer.from(name, 'latin1'),
      value: Buffer.from(value),
      create_revision: String(createRevision),
      mod_revision: String(revision),
      version: String(Number(before?.kv.version ?? 0) + 1),
      lease: leaseId,
    };
    const after = { name, kv, createRevision, modRevision: revision };
    this.#entries.splice(this.#indexOf(name), before === undefined ? 0 : 1, after);
    this.#record({ revision, name, key: kv.key, before, after });
  }

  delete(entries: readonly Entry[]): void {
    const revision = this.#revision + 1;
    for (const before of entries) {
      const { name, kv } = before;
      this.#entries.splice(this.#indexOf(name), 1);
      this.#record({ revision, name, key: kv.key, before, after: undefined });
    }
  }

  /** Ends a transaction and returns its changes. One that changed nothing takes no revision. */
  commit(): readonly Change[] {
    const changes = this.#uncommitted;
    this.#revision = this.revision;
    this.#uncommitted = [];
    return changes;
  }

  /** A watch may still start at the compacted revision. In older versions it misses the deletions of that revision. */
  compact(keepsDeletions = false): void {
    this.#compactedRevision = this.#revision;
    this.#changes = this.changesFrom(this.#revision).filter(
      ({ after }) => keepsDeletions || after !== undefined,
    );
  }

  copy(): Store {
    const copy = new Store();
    copy.#entries = this.#entries.slice();
    copy.#changes = this.#changes.slice();
    copy.#revision = this.#revision;
    copy.#compactedRevision = this.#compactedRevision;
    return copy;
  }

  #record(change: Change): void {
    this.#changes.push(change);
    this.#uncommitted.push(change);
  }

  /** The position of the first key that is not before `name`. */
  #indexOf(name: string): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle]?.name ?? name) < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
