/**
 * Decides how two tables that differ become equal: hashes by bucket, then what is in the buckets that differ, some 256
 * members at a time, so that leader records never wait behind a flood. The member that finds a difference asks.
 */
import type { Liveness, MembersFrame } from '../frames.ts';
import type { LinkId } from '../ids.ts';
import type { Outbox } from '../outbox.ts';
import type { MemberRecord } from './state.ts';
import type { MemberTable } from './table.ts';
import { livenessOf } from './update-queue.ts';

/** Tables are not compared while news came within this time, since that would race them; but this often. */
const settleMs = 400;
const compareEveryMs = 10_000;

/** If a comparison brought nothing new, because one of the two rejects what the other one holds, the next can wait. */
const fruitlessMs = 1000;

/** A comparison that got no answer for this long is given up, and another link may serve. */
const timeoutMs = 2000;

const membersAtOnce = 256;

/** What the other end of a link seems to lack, or to hold otherwise. */
export interface Differences {
  /** Of buckets that are empty over there. */
  readonly missing: readonly MemberRecord[];
  /** All that is in these other buckets. */
  readonly buckets: readonly number[];
  readonly liveness: readonly Liveness[];
  /** Further buckets differ. */
  readonly more: boolean;
}

export class TableComparison {
  readonly #table: MemberTable;
  readonly #outbox: Outbox;
  /** Links by which we compare at once: their other ends were unknown or considered dead, and may come from a partition. */
  readonly #urgent = new Set<LinkId>();
  #underWay: { readonly link: LinkId; readonly atMs: number } | undefined;
  #comparedAtMs = -Infinity;
  #changedAtMs = -Infinity;

  constructor(table: MemberTable, outbox: Outbox) {
    this.#table = table;
    this.#outbox = outbox;
  }

  compareSoon(link: LinkId): void {
    this.#urgent.add(link);
  }

  linkDown(link: LinkId): void {
    this.#urgent.delete(link);
    if (this.#underWay?.link === link) this.#underWay = undefined;
  }

  tableChanged(nowMs: number): void {
    this.#changedAtMs = nowMs;
  }

  /** The hash of the other end's table arrived: sends the hashes of the buckets if they differ and it is time to compare. */
  receiveHash(link: LinkId, hash: number, nowMs: number): void {
    if (hash === this.#table.hash) {
      this.linkDown(link);
      return;
    }
    const underWay = this.#underWay;
    if (underWay !== undefined && underWay.link !== link && nowMs - underWay.atMs < timeoutMs)
      return;
    const sinceComparedMs = nowMs - this.#comparedAtMs;
    const isSettling = nowMs - this.#changedAtMs < settleMs && sinceComparedMs < compareEveryMs;
    const goesOn = underWay?.link === link && this.#changedAtMs >= underWay.atMs;
    const isEarly = isSettling || sinceComparedMs < fruitlessMs;
    if (isEarly && !goesOn && !this.#urgent.delete(link)) return;
    this.#underWay = { link, atMs: nowMs };
    this.#comparedAtMs = nowMs;
    this.#outbox.send(link, { kind: 'member-hashes', hashes: this.#table.bucketHashes() });
  }

  /** What differs from these hashes of another table's buckets. */
  differences(hashes: readonly number[]): Differences {
    const differing = this.#table
      .bucketHashes()
      .flatMap((hash, bucket) => (hash === hashes[bucket] ? [] : bucket));
    const missing: MemberRecord[] = [];
    const liveness: Liveness[] = [];
    const buckets: number[] = [];
    for (const [bucket, records] of this.#table.compared(differing)) {
      const more = missing.length + liveness.length >= membersAtOnce;
      if (more) return { missing, buckets, liveness, more };
      if (hashes[bucket] === 0) missing.push(...records);
      else {
        buckets.push(bucket);
        liveness.push(...records.map(livenessOf));
      }
    }
    return { missing, buckets, liveness, more: false };
  }

  /** The answer to our hashes. Returns the members that we hold in its buckets and that it does not list. */
  receiveDigest({ buckets, liveness, more }: MembersFrame): MemberRecord[] {
    if (!more) this.#underWay = undefined;
    const listed = new Set(liveness.map(({ idHash }) => idHash));
    return [...this.#table.compared(buckets)]
      .flatMap(([, records]) => records)
      .filter(({ state }) => !listed.has(state.idHash));
  }
}
