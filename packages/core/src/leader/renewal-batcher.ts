/**
 * Lets the renewals of many services share messages and signature checks. A punctual renewal first travels only up the
 * tree to its root, the elector that issues the pilot's records. A few times a second, the root signs all that it has
 * gathered as one batch, and sends that down the tree. If the batch does not come, the members on the way send the
 * renewal down by themselves. So nothing depends on the root, or on all members gathering.
 *
 * Rule P6.9: If more than ten electors lead, a renewal waits for up to a ninth of its lease, or a sixth if the root is
 * lost or of an earlier release. Changes, retractions, repairs and late renewals never wait.
 */
import type { ElectionName, LinkId, NodeId } from '../model/ids.ts';
import type { Outbox } from '../state/outbox.ts';
import { isSameChange } from '../model/version.ts';
import type { LeaderPlane } from './leader-plane.ts';
import type { Pilot } from './pilot.ts';
import { recordStatus, validForMs, type HeldRecord, type SealedRecord } from '../model/record.ts';

/**
 * Up to this many electors can renew their records without being gathered. Each sends all its
 * renewals in one message, so waiting would save little.
 */
const unbatchedIssuersMax = 10;
const countIssuersEveryMs = 1000;

/** A renewal waits until its age is this share of its validity, so waits do not add up over hops. */
const waitShare = { atRoot: 1 / 9, belowRoot: 1 / 6 } as const;

export class RenewalBatcher {
  readonly #outbox: Outbox;
  readonly #plane: LeaderPlane;
  readonly #pilot: Pilot;
  /** The elections whose renewal has not been sent down yet, and until when each may wait. */
  readonly #waiting = new Map<ElectionName, number>();
  #dueMs = Infinity;
  #issuers = { count: 0, countedAtMs: -Infinity };

  constructor(outbox: Outbox, plane: LeaderPlane, pilot: Pilot) {
    this.#outbox = outbox;
    this.#plane = plane;
    this.#pilot = pilot;
  }

  get nextWakeMs(): number {
    return this.#dueMs;
  }

  /**
   * Takes the record that has just been applied, unless it has to be spread at once.
   *
   * @param before The record that it has replaced; undefined if it came as a repair.
   */
  tryEnqueue(election: ElectionName, before: HeldRecord | undefined, nowMs: number): boolean {
    const { peers, records } = this.#plane;
    const { held, parent } = records.require(election);
    const parentLink = this.#linkToRoot;
    this.#waiting.delete(election);
    if (parent === parentLink || before === undefined || !this.#hasManyIssuers(nowMs)) return false;
    const { record } = held.sealed;
    if (record.kind !== 'leader' || !isSameChange(before.sealed.record.version, record.version))
      return false;
    // A renewal is urgent if the former one is running out, or if it shortens the validity, as a
    // leader's retraction does.
    const leftMs = validForMs(before, nowMs);
    if (leftMs < record.validityMs / 2 || leftMs > validForMs(held, nowMs)) return false;
    if (parentLink !== undefined) {
      const next = peers.get(parentLink);
      if (next?.eager !== true) return false;
      this.#plane.push([next], election, 'eager', nowMs);
    }
    const share = parentLink === undefined ? waitShare.atRoot : waitShare.belowRoot;
    const dueMs = nowMs - held.ageAtApplyMs + share * record.validityMs;
    this.#waiting.set(election, dueMs);
    this.#dueMs = Math.min(this.#dueMs, dueMs);
    return true;
  }

  /** A second copy of the held record has arrived. If it comes from the root, it is part of a batch. */
  receiveDuplicate(sealed: SealedRecord, from: LinkId, nowMs: number): void {
    const { election, issuer } = sealed.record;
    if (from !== this.#linkToRoot || !this.#waiting.delete(election)) return;
    // The batch is recognised by the objects that it arrived with, so this copy is the one to forward.
    const slot = this.#plane.records.require(election);
    const { record } = slot.held.sealed;
    if (record.issuer === issuer && validityOf(sealed) === validityOf(slot.held.sealed))
      slot.held = { ...slot.held, sealed };
    this.#sendDown(election, nowMs);
  }

  /** Sends all waiting renewals down the tree if one of them is due by `dueMs`. */
  wake(dueMs: number, nowMs: number): void {
    if (dueMs < this.#dueMs) return;
    // The renewal that this wake was planned for has usually come back by now.
    this.#dueMs = Math.min(...this.#waiting.values());
    if (dueMs < this.#dueMs || this.#waiting.size === 0) return;
    const records = [...this.#waiting.keys()].flatMap((it) => this.#plane.held(it)?.sealed ?? []);
    this.#waiting.clear();
    this.#dueMs = Infinity;
    this.#outbox.emit({ kind: 'gathered', records });
    for (const { record } of records) this.#sendDown(record.election, nowMs);
  }

  /** Also sends to the peer that brought the record, because it waits, and only a whole batch saves checks. */
  #sendDown(election: ElectionName, nowMs: number): void {
    const parentLink = this.#linkToRoot;
    const tree = [...this.#plane.peers.values()].filter(({ eager }) => eager);
    for (const { known, link } of tree) if (link.id !== parentLink) known.delete(election);
    this.#plane.push(tree, election, 'eager', nowMs);
  }

  /** Undefined at the root. */
  get #linkToRoot(): LinkId | undefined {
    const { election } = this.#pilot;
    return election === undefined ? undefined : this.#plane.records.get(election)?.parent;
  }

  #hasManyIssuers(nowMs: number): boolean {
    if (nowMs - this.#issuers.countedAtMs >= countIssuersEveryMs) {
      const issuers = new Set<NodeId>();
      for (const [, { held }] of this.#plane.records.entries()) {
        if (recordStatus(held, nowMs) === 'current') issuers.add(held.sealed.record.issuer);
      }
      this.#issuers = { count: issuers.size, countedAtMs: nowMs };
    }
    return this.#issuers.count > unbatchedIssuersMax;
  }
}

function validityOf({ record }: SealedRecord): number {
  return record.kind === 'leader' ? record.validityMs : 0;
}
