/**
 * Decides how news of a leader travels: which links push it at once, and which later, if need be.
 *
 * The eager links settle into a spanning tree as in Plumtree (Leitão, Pereira, Rodrigues, "Epidemic
 * Broadcast Trees", 2007): a duplicate makes its link lazy, a lazy push that was news makes it eager.
 * Three things differ, because a record is tiny, is published by several electors at once, and is
 * refreshed by renewals:
 *  - a lazy link pushes the record itself, not an announcement: one message instead of three;
 *  - two copies issued by *different* electors that meet are no sign of a cycle, so nobody is pruned;
 *  - renewals, which nobody waits for, go along the tree only; `repair.ts` makes up for losses.
 */
import type { MemberContext } from '../context.ts';
import type { PushFrame, PushMode } from '../frames.ts';
import type { ElectionName, LinkId } from '../ids.ts';
import { limits } from '../limits.ts';
import { compareVersions, isNewer, isSameChange } from '../version.ts';
import { LazyPushes } from './lazy-pushes.ts';
import type { LeaderPeer, LeaderPlane } from './leader-plane.ts';
import type { HeldRecord, SealedRecord } from './record.ts';

/**
 * The dialler of a lazy link pushes after about one lazy delay, and the acceptor after so many, if it has not received the
 * change by then. Both add up to `lazyJitterDelays` at random, so their turns never overlap.
 */
const acceptorLazyDelays = 1.75;
const lazyJitterDelays = 0.5;

/** What the tree is given to deliver a renewal before anti-entropy repairs it: above the time of a push through all of it. */
export const treeGraceMs = 250;

/** Repairs lengthen the tree, because the first copy to arrive wins. A way that is shorter by so many hops replaces it. */
const hopsWorthAChange = 2;

/** A prune or a graft is repeated no sooner: the records of a thousand elections come at once, and each would cause one. */
const repeatAfterMs = 100;

/** Which end of a lazy link is the first to push. */
const turns = ['outbound', 'inbound'] as const;

export class BroadcastTree {
  readonly #context: Pick<MemberContext, 'outbox' | 'random' | 'tuning'>;
  readonly #plane: LeaderPlane;
  /** Changes that have yet to go to the lazy links that we dialled, and to those that we accepted. */
  readonly #lazy = { outbound: new LazyPushes(), inbound: new LazyPushes() };

  constructor(context: Pick<MemberContext, 'outbox' | 'random' | 'tuning'>, plane: LeaderPlane) {
    this.#context = context;
    this.#plane = plane;
  }

  get nextWakeMs(): number {
    return Math.min(this.#lazy.outbound.nextDueMs, this.#lazy.inbound.nextDueMs);
  }

  /** Takes a record from our own elector. */
  publish(sealed: SealedRecord, issuedAgoMs: number, nowMs: number): void {
    const held: HeldRecord = { sealed, appliedAtMs: nowMs, ageAtApplyMs: issuedAgoMs, hops: 0 };
    if (this.#plane.records.apply(held, undefined)) {
      this.#spread(sealed.record.election, undefined, 'eager', nowMs);
    }
  }

  receivePush(id: LinkId, frame: PushFrame, nowMs: number): void {
    const peer = this.#plane.peers.get(id);
    if (peer === undefined) return;
    const received = this.#received(peer, frame, nowMs);
    const { election, version } = frame.sealed.record;
    const held = this.#plane.held(election);
    const order = held === undefined ? 1 : compareVersions(version, held.sealed.record.version);
    // It may be too old to be taken, or there may be no room for one more election.
    if (order > 0 && !this.#plane.records.apply(received, peer.link)) return;
    if (isNewer(version, peer.known.get(election))) peer.known.set(election, version);
    if (held === undefined || order > 0) this.#receivedNews(peer, frame, received, nowMs);
    else if (order === 0) this.#receivedDuplicate(peer, frame, held, nowMs);
    else {
      this.#plane.counters.stale++;
      if (isSameChange(held.sealed.record.version, version))
        this.#receivedOvertaken(peer, frame, nowMs);
      else this.#plane.push([peer], election, 'repair', nowMs);
    }
  }

  /** Our eager push was a duplicate there. */
  receivePrune(link: LinkId): void {
    this.#obey(link, false);
  }

  /** Our lazy push, or repair, was news there. */
  receiveGraft(link: LinkId): void {
    this.#obey(link, true);
  }

  /** Sends the lazy pushes that are due. */
  wake(nowMs: number): void {
    this.#pushLazily(nowMs, nowMs);
  }

  /**
   * Sends all lazy pushes now, because this member is leaving. Perhaps all its links are lazy, since its only way into the
   * tree has just gone. Then a resignation would be lost.
   */
  pushAllPending(nowMs: number): void {
    this.#pushLazily(Infinity, nowMs);
  }

  /** The record as it is held from now on: the time that it was on its way is part of its age. */
  #received({ link }: LeaderPeer, frame: PushFrame, nowMs: number): HeldRecord {
    const measuredMs = link.clock.delayMs(frame.sentAtMs, nowMs);
    const isBroken = this.#context.tuning.brokenRule === 'ignore-delay';
    const delayMs = isBroken ? link.clock.roundTripMs : measuredMs;
    return {
      sealed: frame.sealed,
      appliedAtMs: nowMs,
      ageAtApplyMs: Math.min(frame.ageMs + delayMs, limits.ageMsMax),
      hops: Math.min(frame.hops + 1, limits.hopsMax),
    };
  }

  /**
   * The link that brings news belongs to the tree. But if a repair overtook the tree, that says nothing about the tree, and
   * neither do its copies: it is passed on as a repair.
   */
  #receivedNews(peer: LeaderPeer, { mode }: PushFrame, held: HeldRecord, nowMs: number): void {
    this.#plane.counters.news++;
    const hasOvertaken = mode === 'repair' && held.ageAtApplyMs < treeGraceMs;
    if (!hasOvertaken) this.#graft(peer, mode, nowMs);
    const { election } = held.sealed.record;
    this.#spread(election, peer.link.id, hasOvertaken ? 'repair' : 'eager', nowMs);
  }

  /** Of the two links that brought a record one is superfluous: the second, unless its way is much shorter. */
  #receivedDuplicate(
    peer: LeaderPeer,
    { hops, mode, sealed }: PushFrame,
    held: HeldRecord,
    nowMs: number,
  ): void {
    this.#plane.counters.duplicates++;
    const { election, issuer } = sealed.record;
    const slot = this.#plane.records.require(election);
    if (mode === 'repair' || slot.parent === peer.link.id) return;
    const parent = slot.parent === undefined ? undefined : this.#plane.peers.get(slot.parent);
    if (parent !== undefined && hops + 1 + hopsWorthAChange <= held.hops) {
      slot.parent = peer.link.id;
      slot.held = { ...held, hops: hops + 1 };
      this.#tell(parent, 'prune', nowMs);
      this.#graft(peer, mode, nowMs);
      return;
    }
    // If ours is the much shorter way for them, they will choose it.
    if (mode === 'lazy' || held.hops + 1 + hopsWorthAChange <= hops) return;
    if (issuer !== held.sealed.record.issuer) return;
    // The link that brought the first copy has gone, or is lazy: this one takes its place.
    if (peer.eager && slot.parent !== undefined && parent?.eager !== true) {
      slot.parent = peer.link.id;
      return;
    }
    this.#tell(peer, 'prune', nowMs);
  }

  /**
   * P14.3: the next renewal has overtaken this copy, so its link is superfluous too. In an overloaded fleet most copies are
   * that late, and all links would stay eager.
   */
  #receivedOvertaken(peer: LeaderPeer, { mode, sealed }: PushFrame, nowMs: number): void {
    const { held, parent } = this.#plane.records.require(sealed.record.election);
    if (mode !== 'eager' || parent === undefined || parent === peer.link.id) return;
    if (sealed.record.issuer !== held.sealed.record.issuer) return;
    if (this.#plane.isEager(parent)) this.#tell(peer, 'prune', nowMs);
  }

  #graft(peer: LeaderPeer, mode: PushMode, nowMs: number): void {
    if (mode === 'eager' && peer.eager) return; // otherwise a prune of ours is still under way
    this.#tell(peer, 'graft', nowMs);
  }

  /** Makes a link eager or lazy at both ends. */
  #tell(peer: LeaderPeer, kind: 'graft' | 'prune', nowMs: number): void {
    peer.eager = kind === 'graft';
    if (peer.told?.kind === kind && nowMs - peer.told.atMs < repeatAfterMs) return;
    peer.told = { kind, atMs: nowMs };
    this.#context.outbox.send(peer.link.id, { kind });
  }

  #obey(link: LinkId, eager: boolean): void {
    const peer = this.#plane.peers.get(link);
    if (peer === undefined) return;
    peer.eager = eager;
    peer.told = undefined;
  }

  /** Pushes news over the tree and to peers that await it, and plans the lazy pushes of a change. */
  #spread(election: ElectionName, from: LinkId | undefined, mode: PushMode, nowMs: number): void {
    const { peers, records } = this.#plane;
    const others = [...peers.values()].filter(({ eager, link }) => eager && link.id !== from);
    this.#plane.push(others, election, mode, nowMs);
    for (const peer of peers.values()) {
      if (peer.awaited.delete(election)) this.#plane.push([peer], election, 'repair', nowMs);
    }
    const { held, trace } = records.require(election);
    if (held.sealed.record.version.renewal !== trace.version.renewal) return;
    const { random, tuning } = this.#context;
    for (const turn of turns) {
      const delays = (turn === 'outbound' ? 1 : acceptorLazyDelays) + lazyJitterDelays * random();
      this.#lazy[turn].plan(election, nowMs + tuning.lazyDelayMs * delays);
    }
  }

  /** Changes that are due by `dueMs` go to all lazy links whose other end lacks them. */
  #pushLazily(dueMs: number, nowMs: number): void {
    for (const turn of turns) {
      for (const election of this.#lazy[turn].takeDue(dueMs)) {
        const version = this.#plane.held(election)?.sealed.record.version;
        if (version === undefined) continue; // forgotten meanwhile
        const lacking = [...this.#plane.peers.values()].filter(({ eager, known, link }) => {
          const theirs = known.get(election);
          const hasIt = theirs !== undefined && isSameChange(version, theirs);
          return !eager && link.direction === turn && !hasIt;
        });
        this.#plane.push(lacking, election, 'lazy', nowMs);
      }
    }
  }
}
