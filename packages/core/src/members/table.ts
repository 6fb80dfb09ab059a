/**
 * All members that this one knows. A hash of everything and one for each bucket are kept up as records change, so that
 * nothing that happens all the time costs more in a larger fleet. Records are shared, never copied, and absences are kept
 * of the few that are not live.
 */
import { hashOf } from '../hash.ts';
import type { NodeId } from '../ids.ts';
import { limits } from '../limits.ts';
import type { Random } from '../random.ts';
import type { MemberRecord } from './state.ts';

/** Why and since when a member is absent. Those that left, and the long dead, are no longer compared with other tables. */
export interface Absence {
  readonly reason: 'unreachable' | 'left';
  readonly sinceMs: number;
  readonly isCompared: boolean;
}

export type Presence = 'live' | 'unreachable' | 'left';

export class MemberTable {
  /** By the hash of the node id. Two ids in four thousand million have the same: then the others hang on the first. */
  readonly #records = new Map<number, MemberRecord | readonly MemberRecord[]>();
  readonly #absent = new Map<NodeId, Absence>();
  readonly #buckets = new Int32Array(limits.memberBuckets);
  #size = 0;
  #unreachable = 0;
  #hash = 0;
  #revision = 0;

  /** Of all members but those that left and the long dead. */
  get hash(): number {
    return this.#hash;
  }

  /** Grows when a member is added or removed, has a new state, or becomes absent or live. Suspicions do not count. */
  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#size;
  }

  get counts(): { readonly live: number; readonly unreachable: number; readonly left: number } {
    const absent = this.#absent.size;
    const unreachable = this.#unreachable;
    return { live: this.#size - absent, unreachable, left: absent - unreachable };
  }

  get live(): number {
    return this.#size - this.#absent.size;
  }

  bucketHashes(): readonly number[] {
    return Array.from(this.#buckets);
  }

  get(nodeId: NodeId, idHash = hashOf(nodeId)): MemberRecord | undefined {
    const found = this.#records.get(idHash);
    if (found === undefined) return undefined;
    if ('state' in found) return found.state.contact.nodeId === nodeId ? found : undefined;
    return found.find(({ state }) => state.contact.nodeId === nodeId);
  }

  /** Those whose node ids have this hash: one as a rule. */
  byIdHash(idHash: number): readonly MemberRecord[] {
    const found = this.#records.get(idHash);
    if (found === undefined) return [];
    return 'state' in found ? [found] : found;
  }

  *records(): IterableIterator<MemberRecord> {
    for (const found of this.#records.values()) {
      if ('state' in found) yield found;
      else yield* found;
    }
  }

  /** Those that the hashes are of. */
  *compared(): IterableIterator<MemberRecord> {
    for (const record of this.records()) {
      if (this.absenceOf(record)?.isCompared !== false) yield record;
    }
  }

  presenceOf({ state }: MemberRecord): Presence {
    return this.#absent.get(state.contact.nodeId)?.reason ?? 'live';
  }

  isLive({ state }: MemberRecord): boolean {
    return !this.#absent.has(state.contact.nodeId);
  }

  absenceOf({ state }: MemberRecord): Absence | undefined {
    return this.#absent.get(state.contact.nodeId);
  }

  /** Members that are unreachable or left. */
  absent(): ReadonlyMap<NodeId, Absence> {
    return this.#absent;
  }

  /** Adds a record, or replaces the one of the same member. */
  set(record: MemberRecord): void {
    const { idHash, contact } = record.state;
    const before = this.get(contact.nodeId, idHash);
    const isCompared = this.#absent.get(contact.nodeId)?.isCompared ?? true;
    if (before?.state !== record.state) this.#revision++;
    if (before === undefined) this.#size++;
    else if (isCompared) this.#toggle(before);
    const isAlone = this.#records.get(idHash) === before; // as a rule, and then it costs little
    this.#records.set(idHash, isAlone ? record : withOthers(record, this.#others(record)));
    if (isCompared) this.#toggle(record);
  }

  /** Marks a member as absent, or as live again. Members that are not compared are left out of the hashes. */
  setAbsent(record: MemberRecord, absence: Absence | undefined): void {
    const { nodeId } = record.state.contact;
    const before = this.#absent.get(nodeId);
    if (before?.reason !== absence?.reason) this.#revision++;
    if (before?.reason === 'unreachable') this.#unreachable--;
    if (absence?.reason === 'unreachable') this.#unreachable++;
    if ((before?.isCompared ?? true) !== (absence?.isCompared ?? true)) this.#toggle(record);
    if (absence === undefined) this.#absent.delete(nodeId);
    else this.#absent.set(nodeId, absence);
  }

  remove(record: MemberRecord): void {
    const { idHash } = record.state;
    this.setAbsent(record, undefined);
    this.#toggle(record);
    this.#size--;
    this.#revision++;
    const [first, ...others] = this.#others(record);
    if (first === undefined) this.#records.delete(idHash);
    else this.#records.set(idHash, withOthers(first, others));
  }

  /** Up to `count` different live members that fit, each as likely as any other. Looks at all of them. */
  sample(count: number, fits: (record: MemberRecord) => boolean, random: Random): MemberRecord[] {
    const sample: MemberRecord[] = [];
    let seen = 0;
    for (const record of this.records()) {
      if (!this.isLive(record) || !fits(record)) continue;
      seen++;
      if (sample.length < count) sample.push(record);
      else {
        const place = Math.floor(random() * seen);
        if (place < count) sample[place] = record;
      }
    }
    return sample;
  }

  /** Other members whose node ids have the same hash. */
  #others({ state }: MemberRecord): MemberRecord[] {
    const { idHash, contact } = state;
    return this.byIdHash(idHash).filter((other) => other.state.contact.nodeId !== contact.nodeId);
  }

  /** Adds to the hashes what was absent, or removes what was there. */
  #toggle(record: MemberRecord): void {
    const { state, incarnation, suspected } = record;
    const hash = hashOf('', state.idHash, state.hash, 2 * incarnation + Number(suspected));
    this.#hash ^= hash;
    const bucket = bucketOf(state.idHash);
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0) ^ hash;
  }
}

function withOthers(
  record: MemberRecord,
  others: readonly MemberRecord[],
): MemberRecord | readonly MemberRecord[] {
  return others.length === 0 ? record : [record, ...others];
}

export function bucketOf(idHash: number): number {
  return idHash & (limits.memberBuckets - 1);
}
