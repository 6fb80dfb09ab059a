/**
 * An outside view of the candidates in etcd, of the keys that a fault has removed, and of the losses of etcd's history.
 */
import type { ElectionName, FencingToken } from '@herald/core';
import type { EtcdModel, StoredKey } from './etcd-model/index.ts';
import { readProposal } from '#src/candidates/candidate';
import { markKey, readMark } from '#src/lineage/index';

export const clusterPath = 'herald/default';

/** A candidate's key. */
interface Entry {
  readonly leaseId: bigint;
  /** When a fault removed the key. P1.11 lets its elector keep leading until it notices. */
  takenAtMs?: number | undefined;
}

export interface Loss {
  /** Whether electors are certain to notice it (P2.4). Then nobody may lead until the raise. */
  readonly isPlain: boolean;
  /** The highest lineage of all earlier histories. */
  readonly lostLineage: number;
  /** The lineage of the raise that has accepted it. */
  raisedTo?: number;
}

export class Lines {
  readonly #model: EtcdModel;
  readonly #elections: readonly ElectionName[];
  readonly #nowMs: () => number;
  /** Every key so far, by election and token. */
  readonly #byToken = new Map<string, Entry>();
  /** Every key so far, by name and epoch. */
  readonly #byKey = new Map<string, Entry>();
  /** The latest key of each election and epoch. */
  readonly #byEpoch = new Map<string, Entry>();
  readonly #lines = new Map<ElectionName, readonly StoredKey[]>();
  #highestLineage = 0;
  /** The last loss of etcd's history. */
  loss: Loss | undefined;

  constructor(model: EtcdModel, elections: readonly ElectionName[], nowMs: () => number) {
    this.#model = model;
    this.#elections = elections;
    this.#nowMs = nowMs;
    model.onChange(({ key, value }) => {
      const mark = key.toString() === markKey(clusterPath) ? readMark(String(value)) : undefined;
      if (mark?.sinceMs !== undefined) {
        this.#highestLineage = Math.max(this.#highestLineage, mark.lineage);
        if (this.loss) this.loss.raisedTo = mark.lineage;
      }
      const [name] = key
        .toString()
        .slice(clusterPath.length + 1)
        .split('/');
      this.#readLines(this.#elections.filter((each) => each === name));
    });
  }

  /** The leader's key first. */
  of(election: ElectionName): readonly StoredKey[] {
    return this.#lines.get(election) ?? [];
  }

  /** Whether a key was created with exactly this token. */
  has(election: ElectionName, token: FencingToken): boolean {
    return this.#byToken.has(nameOf(election, token));
  }

  leaseOf(election: ElectionName, token: FencingToken): bigint | undefined {
    return this.#find(election, token)?.leaseId;
  }

  takenAtMs(election: ElectionName, token: FencingToken): number | undefined {
    return this.#find(election, token)?.takenAtMs;
  }

  /** To be called before a fault removes these keys, or their lease. */
  take(isTaken: (key: StoredKey) => boolean): void {
    for (const key of [...this.#lines.values()].flat().filter(isTaken)) {
      const entry = this.#byKey.get(idOf(key));
      if (entry !== undefined) entry.takenAtMs = this.#nowMs();
    }
  }

  /** `restore` ends this history of etcd. Unless the loss is plain, a key that is in the backup too goes on. */
  endLineage(restore: () => void, isPlain = true): void {
    const entryOf = (key: StoredKey): Entry | undefined => this.#byKey.get(idOf(key));
    const before = [...this.#lines.values()].flat().map(entryOf);
    const standing = new Set(before.filter((each) => each?.takenAtMs === undefined));
    this.take(() => true);
    this.loss = { isPlain, lostLineage: this.#highestLineage };
    restore();
    this.#readLines(this.#elections);
    for (const line of isPlain ? [] : this.#lines.values()) {
      // A leader cannot know at once that an ended key has come back ahead of its own.
      for (const entry of line.map(entryOf)) {
        if (entry === undefined || !standing.has(entry)) break;
        entry.takenAtMs = undefined;
      }
    }
  }

  /** A record about a key that is foreign, damaged or older than a raise does not have the key's own lineage. */
  #find(election: ElectionName, token: FencingToken): Entry | undefined {
    return (
      this.#byToken.get(nameOf(election, token)) ?? this.#byEpoch.get(`${election} ${token.epoch}`)
    );
  }

  #readLines(elections: readonly ElectionName[]): void {
    for (const each of elections) this.#lines.set(each, this.#readLine(each));
  }

  #readLine(election: ElectionName): readonly StoredKey[] {
    const prefix = `${clusterPath}/${election}/`;
    const line = this.#model
      .keysUnder(prefix)
      .filter(({ key, leaseId }) => leaseId !== 0n && !key.includes('/', prefix.length))
      .sort((a, b) => Number(a.createRevision - b.createRevision));
    for (const key of line) {
      if (this.#byKey.has(idOf(key))) continue;
      const { createRevision: epoch, leaseId, value } = key;
      const { lineage = this.#highestLineage } = readProposal(value.toString(), leaseId);
      const entry = { leaseId };
      this.#highestLineage = Math.max(this.#highestLineage, lineage);
      this.#byKey.set(idOf(key), entry);
      this.#byEpoch.set(`${election} ${epoch}`, entry);
      this.#byToken.set(nameOf(election, { lineage, epoch }), entry);
    }
    return line;
  }
}

const idOf = ({ createRevision, key }: StoredKey): string => `${key.toString()} ${createRevision}`;

/** The checks ask for the same name after every step, and a new string would have to be hashed again. */
const lastNames = new Map<ElectionName, FencingToken & { readonly name: string }>();

export function nameOf(election: ElectionName, { epoch, lineage }: FencingToken): string {
  const last = lastNames.get(election);
  if (last?.epoch === epoch && last.lineage === lineage) return last.name;
  const name = `${election} ${lineage}.${epoch}`;
  lastNames.set(election, { epoch, lineage, name });
  return name;
}
