/**
 * All members that this one knows. A hash of everything and one for each bucket are kept up as records change, so that
 * nothing that happens all the time costs more in a larger fleet. Records are shared, never copied. Live members are kept
 * apart from absent ones, so that only a list of all members costs more after many have gone.
 */
import { hashOf } from '../hash.ts';
import type { Address, NodeId } from '../ids.ts';
import { limits } from '../limits.ts';
import type { Random } from '../random.ts';
import { Absences } from './absences.ts';
import type { Absence, AbsenceKind, Absentee } from './absences.ts';
import type { MemberRecord } from './state.ts';

export type Presence = 'live' | 'unreachable' | 'left';

export class MemberTable {
  /** Records that were looked at so far: the measure of work for tests, which cannot rely on time. */
  visits = 0;
  readonly #live = new RecordsByHash();
  readonly #absent = new RecordsByHash();
  readonly #absences = new Absences();
  readonly #absentByAddress = new Groups<Address>();
  /** The dead that are still compared. */
  readonly #deadByBucket = new Groups<number>();
  readonly #buckets = new Int32Array(limits.memberBuckets);
  #size = 0;
  #liveElectors = 0;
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
    const absent = this.#absences.size;
    const unreachable = this.absent('dead').length + this.absent('long-dead').length;
    return { live: this.#size - absent, unreachable, left: absent - unreachable };
  }

  get live(): number {
    return this.#size - this.#absences.size;
  }

  get hasLiveElector(): boolean {
    return this.#liveElectors > 0;
  }

  bucketHashes(): readonly number[] {
    return Array.from(this.#buckets);
  }

  get(nodeId: NodeId, idHash = hashOf(nodeId)): MemberRecord | undefined {
    this.visits++;
    return this.#live.get(nodeId, idHash) ?? this.#absent.get(nodeId, idHash);
  }

  /** Those whose node ids have this hash: one as a rule. */
  byIdHash(idHash: number): readonly MemberRecord[] {
    const [live, absent] = [this.#live.withHash(idHash), this.#absent.withHash(idHash)];
    return absent.length === 0 ? live : [...live, ...absent];
  }

  /** All members. Nothing that happens regularly should need them. */
  records(): MemberRecord[] {
    this.visits += this.#absences.size;
    return [...this.liveRecords(), ...this.#absent.all()];
  }

  liveRecords(): IterableIterator<MemberRecord> {
    this.visits += this.live;
    return this.#live.all();
  }

  absentAt(address: Address): MemberRecord[] {
    return this.#recordsOf(this.#absentByAddress.get(address));
  }

  /** What the hashes of these buckets are of, one bucket after the other. */
  *compared(buckets: readonly number[]): IterableIterator<[number, MemberRecord[]]> {
    const live = new Map(buckets.map((bucket): [number, MemberRecord[]] => [bucket, []]));
    for (const record of this.liveRecords()) live.get(bucketOf(record.state.idHash))?.push(record);
    for (const [bucket, records] of live) {
      yield [bucket, [...records, ...this.#recordsOf(this.#deadByBucket.get(bucket))]];
    }
  }

  presenceOf(record: MemberRecord): Presence {
    return this.absenceOf(record)?.reason ?? 'live';
  }

  isLive(record: MemberRecord): boolean {
    return this.absenceOf(record) === undefined;
  }

  absenceOf({ state }: MemberRecord): Absence | undefined {
    return this.#absences.get(state.contact.nodeId);
  }

  /** Members that are absent in this way, the oldest first. */
  absent(kind: AbsenceKind): readonly Absentee[] {
    return this.#absences.ofKind(kind);
  }

  /** Adds a record, or replaces the one of the same member. */
  set(record: MemberRecord): void {
    const { idHash, contact } = record.state;
    const before = this.get(contact.nodeId, idHash);
    const absence = this.absenceOf(record);
    if (before?.state !== record.state) this.#revision++;
    if (before === undefined) this.#size++;
    else this.#unindex(before, absence);
    (absence === undefined ? this.#live : this.#absent).set(record);
    this.#index(record, absence);
  }

  /** Marks a member as absent, or as live again. Members that are not compared are left out of the hashes. */
  setAbsent(record: MemberRecord, absence: Absence | undefined): void {
    const before = this.absenceOf(record);
    if (before === absence) return;
    if (before?.reason !== absence?.reason) this.#revision++;
    this.#unindex(record, before);
    (before === undefined ? this.#live : this.#absent).delete(record);
    this.#absences.set(record.state.contact, absence);
    (absence === undefined ? this.#live : this.#absent).set(record);
    this.#index(record, absence);
  }

  remove(record: MemberRecord): void {
    this.setAbsent(record, undefined);
    this.#unindex(record, undefined);
    this.#live.delete(record);
    this.#size--;
    this.#revision++;
  }

  /** Up to `count` different live members that fit, each as likely as any other. Looks at all live members. */
  sample(count: number, fits: (record: MemberRecord) => boolean, random: Random): MemberRecord[] {
    const sample: MemberRecord[] = [];
    let seen = 0;
    for (const record of this.liveRecords()) {
      if (!fits(record)) continue;
      seen++;
      if (sample.length < count) sample.push(record);
      else {
        const place = Math.floor(random() * seen);
        if (place < count) sample[place] = record;
      }
    }
    return sample;
  }

  #recordsOf(ids: Iterable<NodeId>): MemberRecord[] {
    return [...ids].flatMap((nodeId) => this.get(nodeId) ?? []);
  }

  #index(record: MemberRecord, absence: Absence | undefined): void {
    const { contact, idHash } = record.state;
    if (absence?.isCompared !== false) this.#toggle(record);
    if (absence === undefined) {
      if (contact.role === 'elector') this.#liveElectors++;
      return;
    }
    this.#absentByAddress.add(contact.address, contact.nodeId);
    if (absence.isCompared) this.#deadByBucket.add(bucketOf(idHash), contact.nodeId);
  }

  #unindex(record: MemberRecord, absence: Absence | undefined): void {
    const { contact, idHash } = record.state;
    if (absence?.isCompared !== false) this.#toggle(record);
    if (absence === undefined) {
      if (contact.role === 'elector') this.#liveElectors--;
      return;
    }
    this.#absentByAddress.delete(contact.address, contact.nodeId);
    this.#deadByBucket.delete(bucketOf(idHash), contact.nodeId);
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

/** Records by the hash of their node id. Two ids in four thousand million have the same: then they share an entry. */
class RecordsByHash {
  readonly #entries = new Map<number, MemberRecord | readonly MemberRecord[]>();

  get(nodeId: NodeId, idHash: number): MemberRecord | undefined {
    const found = this.#entries.get(idHash);
    if (found === undefined) return undefined;
    if ('state' in found) return found.state.contact.nodeId === nodeId ? found : undefined;
    return found.find(({ state }) => state.contact.nodeId === nodeId);
  }

  withHash(idHash: number): readonly MemberRecord[] {
    const found = this.#entries.get(idHash);
    if (found === undefined) return [];
    return 'state' in found ? [found] : found;
  }

  *all(): IterableIterator<MemberRecord> {
    for (const found of this.#entries.values()) {
      if ('state' in found) yield found;
      else yield* found;
    }
  }

  set(record: MemberRecord): void {
    const others = this.#others(record);
    this.#entries.set(record.state.idHash, others.length === 0 ? record : [record, ...others]);
  }

  delete(record: MemberRecord): void {
    const others = this.#others(record);
    if (others.length === 0) this.#entries.delete(record.state.idHash);
    else this.#entries.set(record.state.idHash, others);
  }

  #others({ state: { contact, idHash } }: MemberRecord): MemberRecord[] {
    return this.withHash(idHash).filter(({ state }) => state.contact.nodeId !== contact.nodeId);
  }
}

/** Node ids by something that they have in common. */
class Groups<Key> {
  readonly #groups = new Map<Key, Set<NodeId>>();

  get(key: Key): Iterable<NodeId> {
    return this.#groups.get(key) ?? [];
  }

  add(key: Key, nodeId: NodeId): void {
    this.#groups.set(key, (this.#groups.get(key) ?? new Set<NodeId>()).add(nodeId));
  }

  delete(key: Key, nodeId: NodeId): void {
    const group = this.#groups.get(key);
    if (group?.delete(nodeId) === true && group.size === 0) this.#groups.delete(key);
  }
}

export function bucketOf(idHash: number): number {
  return idHash & (limits.memberBuckets - 1);
}
