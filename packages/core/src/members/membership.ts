/**
 * Decides what this member makes of the records of others, and what it passes on. Nothing is sent unless something has
 * changed: an idle fleet compares hashes and is silent otherwise, whatever its size.
 *
 * A new state goes along the broadcast tree, a member's own to all its links. A suspicion, or its refutation, takes 12 bytes
 * and goes to all links. Death is never sent: each member that holds a suspicion concludes it, if no refutation comes in
 * time.
 */
import type { Contact } from '../contact.ts';
import type { MemberContext } from '../context.ts';
import type { Liveness, MemberHashesFrame, MembersFrame } from '../frames.ts';
import type { Address, LinkId, NodeId } from '../ids.ts';
import type { LeaderPlane } from '../leader/leader-plane.ts';
import { limits } from '../limits.ts';
import type { Absence, AbsenceKind } from './absences.ts';
import { TableComparison } from './comparison.ts';
import { Introductions } from './introductions.ts';
import { compareRecords, compareStates } from './state.ts';
import type { CarriedMember, MemberRecord } from './state.ts';
import { UpdateQueue, livenessOf, sendMembers } from './update-queue.ts';
import type { MemberView } from './view.ts';

export interface MembershipCounters {
  /** Records received that were newer than what was held, and others. */
  readonly news: number;
  readonly duplicates: number;
  /** States sent as news, those in answer to a comparison not counted. */
  readonly pushed: number;
  /** Records not taken: of members that left or were forgotten, or above a bound. */
  readonly refused: number;
}

/** Each kind of absence ends after so many times `forgetMs`. If the table is full, they make room in this order. */
const lifetimes: readonly (readonly [AbsenceKind, number])[] = [
  ['long-dead', 2],
  ['left-node', 1],
  ['left-elector', 1],
  ['dead', 1],
];

/** Members that are forgotten in one step: those that went in one moment are due in one moment. */
const forgottenAtOnce = 256;

/** A member that is late receives refutations late, and waits this much longer for them at the most. */
const lateMsMax = 5000;

export class Membership {
  readonly #context: MemberContext;
  readonly #leaders: Pick<LeaderPlane, 'isEager'>;
  readonly #updates: UpdateQueue;
  readonly #introductions: Introductions;
  readonly #comparison: TableComparison;
  readonly #counts = { news: 0, duplicates: 0, refused: 0 };
  /** Members that are suspected, and when they are considered dead. */
  readonly #deadlines = new Map<NodeId, number>();
  #nextDeadlineMs = Infinity;
  /** Members that this one found dead itself at that address: claims in their name do not count. */
  readonly #foundDead = new Map<NodeId, Address>();
  #tidyAtMs = Infinity;
  /** Members that were introduced as dead, and have not been live since. */
  readonly #neverLive = new Set<NodeId>();

  constructor(context: MemberContext, leaders: Pick<LeaderPlane, 'isEager'>) {
    const { members, outbox, own, random } = context;
    this.#context = context;
    this.#leaders = leaders;
    this.#updates = new UpdateQueue(context);
    this.#introductions = new Introductions(random);
    this.#comparison = new TableComparison(members, outbox);
    members.set(own.record);
  }

  /** Of all that is held; equal hashes need no comparison. */
  get hash(): number {
    return this.#context.members.hash;
  }

  get counters(): MembershipCounters {
    return { ...this.#counts, pushed: this.#updates.statesSent };
  }

  get nextWakeMs(): number {
    return Math.min(
      this.#context.own.dueMs,
      this.#updates.dueMs,
      this.#introductions.dueMs,
      this.#nextDeadlineMs,
      this.#tidyAtMs,
    );
  }

  view(record: MemberRecord, absence = this.#context.members.absenceOf(record)): MemberView {
    const { links, own } = this.#context;
    const { state, incarnation, suspected } = record;
    const { nodeId } = state.contact;
    return {
      state,
      incarnation,
      suspected,
      reachability: absence === undefined ? 'reachable' : 'unreachable',
      unreachableSinceMs: absence?.sinceMs,
      linked: links.upTo(nodeId) !== undefined,
      self: nodeId === own.contact.nodeId,
    };
  }

  /** Each end of a new link sends its own state at once, and a suspicion that the other end has to refute. */
  linkUp(link: LinkId, peer: Contact, nowMs: number): void {
    const { members, own } = this.#context;
    this.#updates.linkUp(link);
    this.#introductions.linkUp(link, peer.nodeId);
    this.#updates.add(link, own.contact.nodeId, true, true, nowMs);
    const known = members.get(peer.nodeId);
    if (known === undefined || !members.isLive(known)) this.#comparison.compareSoon(link);
    if (known?.suspected === true) this.#updates.add(link, peer.nodeId, false, true, nowMs);
  }

  linkDown(link: LinkId): void {
    this.#updates.linkDown(link);
    this.#introductions.linkDown(link);
    this.#comparison.linkDown(link);
  }

  /** This member did not reach that one. If it is alive, it refutes the suspicion. */
  suspect(nodeId: NodeId, nowMs: number): void {
    const known = this.#context.members.get(nodeId);
    if (known === undefined || known.suspected || known.state.status === 'left') return;
    this.#apply({ ...known, suspected: true, unreachableForMs: 0 }, known, undefined, nowMs);
  }

  /** Whatever is claimed in its name, this member is dead. That is sent to no other: each finds out for itself. */
  foundDead({ state }: MemberRecord, nowMs: number): void {
    const { nodeId, address } = state.contact;
    if (this.#foundDead.get(nodeId) === address) return;
    this.#foundDead.set(nodeId, address);
    this.#deadlines.set(nodeId, nowMs);
    this.#nextDeadlineMs = nowMs;
  }

  isFoundDead(nodeId: NodeId): boolean {
    return this.#foundDead.has(nodeId);
  }

  foundAlive(nodeId: NodeId): void {
    this.#introductions.reached(nodeId);
    if (!this.#foundDead.delete(nodeId)) return;
    const record = this.#context.members.get(nodeId);
    if (record === undefined || record.suspected || record.state.status === 'left') return;
    this.#setAbsent(record, undefined);
  }

  /** Sends to all links at once that this member left, and all other updates that wait. */
  leave(nowMs: number): void {
    this.#context.own.leave();
    this.#announce(nowMs);
    this.#sendUpdates(nowMs);
  }

  /** A round brought the hash of the other end's table. */
  receiveHash(link: LinkId, hash: number, nowMs: number): void {
    this.#comparison.receiveHash(link, hash, nowMs);
  }

  /** The hashes of their buckets: answers with what differs. */
  receiveHashes(link: LinkId, { hashes }: MemberHashesFrame, nowMs: number): void {
    const { missing, liveness, buckets, more } = this.#comparison.differences(hashes);
    const isDigest = buckets.length > 0;
    this.#send(link, missing, { liveness, buckets, more: more && isDigest }, nowMs);
    if (more && !isDigest) this.#context.outbox.raise({ kind: 'more-differs', link });
  }

  /** Merges their records into the table, and answers with those that are newer here and with what they request. */
  receive(link: LinkId, frame: MembersFrame, nowMs: number): void {
    const { members, outbox } = this.#context;
    const states = new Set<MemberRecord>();
    const liveness: Liveness[] = [];
    const wants: number[] = [];
    for (const offered of frame.states) {
      const newer = this.#merge(offered, link, nowMs);
      if (newer === undefined) continue;
      if (compareStates(newer.state, offered.state) > 0) states.add(newer);
      else liveness.push(livenessOf(newer));
    }
    for (const { idHash, stateHash, incarnation, suspected } of frame.liveness) {
      const known = members.byIdHash(idHash);
      const meant = known.find(({ state }) => state.hash === stateHash);
      if (known.length === 0) wants.push(idHash);
      else if (meant === undefined) for (const record of known) states.add(record);
      else {
        const offered = { state: meant.state, incarnation, suspected, unreachableForMs: 0 };
        const newer = this.#merge(offered, link, nowMs);
        if (newer !== undefined) liveness.push(livenessOf(newer));
      }
    }
    for (const idHash of frame.wants) {
      for (const record of members.byIdHash(idHash)) states.add(record);
    }
    const isDigest = frame.buckets.length > 0;
    if (isDigest) for (const record of this.#comparison.receiveDigest(frame)) states.add(record);
    const sent = [...states].slice(0, 2 * limits.memberStatesPerFrameMax);
    this.#send(link, sent, { liveness, wants, more: isDigest && frame.more }, nowMs);
    if (frame.more && !isDigest) outbox.raise({ kind: 'more-differs', link });
  }

  wake(nowMs: number): void {
    if (nowMs >= this.#context.own.dueMs) this.#announce(nowMs);
    if (nowMs >= this.#nextDeadlineMs) this.#concludeDeaths(nowMs);
    if (nowMs >= this.#updates.dueMs) this.#sendUpdates(nowMs);
    if (nowMs >= this.#introductions.dueMs) {
      const nodeId = this.#introductions.next(nowMs);
      if (nodeId !== undefined) this.#context.outbox.raise({ kind: 'introduced', nodeId });
    }
    if (nowMs >= this.#tidyAtMs) this.#tidy(nowMs);
  }

  /** Takes a record if it is newer. Returns what is held instead if that is newer than the one offered. */
  #merge(offered: CarriedMember, link: LinkId, nowMs: number): MemberRecord | undefined {
    const { members, own, tuning } = this.#context;
    const { nodeId } = offered.state.contact;
    const known = members.get(nodeId, offered.state.idHash);
    const order = known === undefined ? 1 : compareRecords(offered, known);
    if (order >= 0) this.#updates.remove(link, nodeId);
    if (nodeId === own.contact.nodeId) {
      own.receiveClaim(offered, nowMs);
      return order < 0 ? known : undefined;
    }
    const hasLeft = known !== undefined && members.presenceOf(known) === 'left';
    const isBroken =
      tuning.brokenRule === 'accept-older' || (tuning.brokenRule === 'revive-left' && hasLeft);
    if (order < 0 && !isBroken) {
      this.#counts[hasLeft ? 'refused' : 'duplicates']++;
      return known;
    }
    if (order === 0) {
      this.#counts.duplicates++;
      return undefined;
    }
    if (this.#admits(offered, known, link, nowMs)) this.#apply(offered, known, link, nowMs);
    else this.#counts.refused++;
    return undefined;
  }

  /**
   * A member that is forgotten everywhere is not taken back. The dead are part of the hashes, so a newcomer takes all that
   * it has room for: otherwise it would compare tables for ever. Absent members make room for others.
   */
  #admits(
    offered: CarriedMember,
    known: MemberRecord | undefined,
    link: LinkId,
    nowMs: number,
  ): boolean {
    const { members, tuning } = this.#context;
    const { nodeId } = offered.state.contact;
    if (known !== undefined) {
      if (!this.#neverLive.has(nodeId) || offered.suspected) return true;
      return this.#introductions.admits(link, nodeId, nowMs) && this.#neverLive.delete(nodeId);
    }
    if (offered.unreachableForMs >= tuning.forgetMs) return false;
    const hasRoom = members.size < limits.membersMax;
    if (isDead(offered)) {
      if (hasRoom) this.#neverLive.add(nodeId);
      return hasRoom;
    }
    if (!this.#introductions.admits(link, nodeId, nowMs)) return false;
    if (hasRoom) return true;
    const [oldest] = lifetimes.flatMap(([kind]) => members.absent(kind)[0] ?? []);
    const gone = oldest && members.get(oldest.nodeId);
    if (gone !== undefined) this.#forget(gone);
    return gone !== undefined;
  }

  /** Holds this record of a member from now on, reports what that changes, and passes it on. */
  #apply(
    { state, incarnation, suspected, unreachableForMs }: CarriedMember,
    known: MemberRecord | undefined,
    from: LinkId | undefined,
    nowMs: number,
  ): void {
    const { members, outbox } = this.#context;
    const { nodeId, generation, address } = state.contact;
    const record: MemberRecord = { state, incarnation, suspected };
    const before = known && members.absenceOf(known);
    this.#counts.news++;
    this.#comparison.tableChanged(nowMs);
    members.set(record);
    this.#updatePresence(record, known === undefined ? unreachableForMs : 0, nowMs);
    this.#planTidy();
    const isNewState = known?.state !== state;
    const isNewLife = known?.state.contact.generation !== generation;
    const isLive = members.isLive(record);
    if (isNewLife || isLive !== (before === undefined) || known.state.status !== state.status) {
      const previous = known && this.view(known, before);
      outbox.emit({ kind: 'member-changed', view: this.view(record), previous });
    }
    // Its death is no news: the others know of it, or find out by comparing.
    if (known === undefined && members.presenceOf(record) === 'unreachable') return;
    if (isLive && (isNewLife || known.state.contact.address !== address)) {
      outbox.raise({ kind: 'member-known', contact: state.contact });
    }
    if (known !== undefined && !suspected) outbox.raise({ kind: 'member-claimed', nodeId });
    if (known?.suspected === false && suspected) outbox.raise({ kind: 'suspected' });
    // A refutation must overtake the suspicion.
    const isRefutation =
      isLive && !suspected && (known?.suspected === true || before !== undefined);
    for (const link of this.#updates.links()) {
      if (link === from || (isNewState && !this.#leaders.isEager(link))) continue;
      this.#updates.add(link, nodeId, isNewState, isRefutation, nowMs);
    }
  }

  #updatePresence(record: MemberRecord, unreachableForMs: number, nowMs: number): void {
    const { lateness, members, tuning } = this.#context;
    const { nodeId, address } = record.state.contact;
    if (record.state.status === 'left') {
      this.#deadlines.delete(nodeId);
      members.setAbsent(record, { reason: 'left', sinceMs: nowMs, isCompared: false });
    } else if (this.#foundDead.get(nodeId) === address) {
      return;
    } else if (!record.suspected) {
      this.#deadlines.delete(nodeId);
      members.setAbsent(record, undefined);
    } else if (unreachableForMs > 0) {
      const sinceMs = nowMs - unreachableForMs;
      members.setAbsent(record, { reason: 'unreachable', sinceMs, isCompared: true });
    } else if (!this.#deadlines.has(nodeId) && members.isLive(record)) {
      const lateMs = Math.min(2 * lateness.ms(nowMs), lateMsMax);
      const atMs = nowMs + tuning.suspicionMs + lateMs;
      this.#deadlines.set(nodeId, atMs);
      this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, atMs);
    }
  }

  #concludeDeaths(nowMs: number): void {
    this.#nextDeadlineMs = Infinity;
    for (const [nodeId, atMs] of this.#deadlines) {
      if (atMs > nowMs) {
        this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, atMs);
        continue;
      }
      this.#deadlines.delete(nodeId);
      const record = this.#context.members.get(nodeId);
      if (record === undefined) continue;
      this.#setAbsent(record, { reason: 'unreachable', sinceMs: nowMs, isCompared: true });
      this.#introductions.died(nodeId);
    }
  }

  #setAbsent(record: MemberRecord, absence: Absence | undefined): void {
    const previous = this.view(record);
    this.#context.members.setAbsent(record, absence);
    this.#planTidy();
    this.#context.outbox.emit({ kind: 'member-changed', view: this.view(record), previous });
  }

  /** Sends what has changed of this member to all links. */
  #announce(nowMs: number): void {
    const { members, own } = this.#context;
    const { nodeId } = own.contact;
    const before = members.get(nodeId);
    const record = own.announce(nowMs);
    members.set(record);
    const isNewState = before?.state !== record.state;
    for (const link of this.#updates.links()) {
      this.#updates.add(link, nodeId, isNewState, true, nowMs);
    }
  }

  #sendUpdates(nowMs: number): void {
    const find = (nodeId: NodeId): CarriedMember | undefined => {
      const record = this.#context.members.get(nodeId);
      return record && this.#carried(record, nowMs);
    };
    this.#updates.send(find, nowMs);
  }

  #send(
    link: LinkId,
    records: readonly MemberRecord[],
    rest: Parameters<typeof sendMembers>[3],
    nowMs: number,
  ): void {
    const states = records.map((record) => this.#carried(record, nowMs));
    sendMembers(this.#context.outbox, link, states, rest);
  }

  #carried(record: MemberRecord, nowMs: number): CarriedMember {
    const absence = this.#context.members.absenceOf(record);
    const isUnreachable = absence?.reason === 'unreachable';
    const forMs = isUnreachable ? Math.max(1, Math.floor(nowMs - absence.sinceMs)) : 0;
    const { state, incarnation, suspected } = record;
    return { state, incarnation, suspected, unreachableForMs: Math.min(forMs, limits.ageMsMax) };
  }

  /** To the millisecond, because hashes differ from the first member that stops comparing a dead one to the last. */
  #planTidy(): void {
    const { members, tuning } = this.#context;
    let atMs = Infinity;
    for (const [kind, times] of lifetimes) {
      const oldest = members.absent(kind)[0];
      if (oldest) atMs = Math.min(atMs, oldest.absence.sinceMs + times * tuning.forgetMs);
    }
    this.#tidyAtMs = atMs;
  }

  /** The long dead are no longer compared with other tables, and are forgotten when that is so everywhere. */
  #tidy(nowMs: number): void {
    const { members, tuning } = this.#context;
    for (const [kind, times] of lifetimes) {
      for (const { absence, nodeId } of members.absent(kind).slice(0, forgottenAtOnce)) {
        const record = members.get(nodeId);
        if (record === undefined || nowMs < absence.sinceMs + times * tuning.forgetMs) break;
        if (kind === 'dead') members.setAbsent(record, { ...absence, isCompared: false });
        else this.#forget(record);
      }
    }
    this.#planTidy();
  }

  #forget(record: MemberRecord): void {
    const previous = this.view(record);
    this.#foundDead.delete(record.state.contact.nodeId);
    this.#neverLive.delete(record.state.contact.nodeId);
    this.#context.members.remove(record);
    this.#context.outbox.emit({ kind: 'member-changed', view: undefined, previous });
  }
}

function isDead({ state, suspected, unreachableForMs }: CarriedMember): boolean {
  return state.status === 'up' && suspected && unreachableForMs > 0;
}
