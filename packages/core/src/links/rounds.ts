/**
 * Decides when two members compare what they hold. Every round a member sends the hashes of all that it holds over one
 * link. If the other end holds something else, versions follow. So what a broken tree or a lost message left out is
 * repaired within about one round. A round is also the heartbeat of a link: each link carries a frame every `beatMs`, and
 * any other frame counts, too.
 */
import type { MemberContext } from '../context.ts';
import type { RoundFrame, RoundReplyFrame } from '../frames.ts';
import type { LinkId } from '../ids.ts';
import type { LeaderPlane } from '../leader/leader-plane.ts';
import type { LeaderRepair } from '../leader/repair.ts';
import type { Membership } from '../members/membership.ts';
import { jittered } from '../random.ts';
import { timestamp } from './link-clock.ts';
import type { Link } from './links.ts';

/** A round comes this much earlier or later than its period, so that members do not act in step. */
const roundJitter = 0.2;

/** A link's round trip is measured this often, since paths change; more often at first, when many start together. */
const measureEveryMs = 60_000;
const measureAgainMs = 20_000;
const firstSamples = 2;

/**
 * A link's round trip is added to the age of every record that it brings. One that is longer than this was probably
 * measured while an end was overloaded, so it is measured again with each renewal.
 */
const slowRoundTripMs = 400;
const measureSlowAgainMs = 900;

/** A link's first question is repeated after this, if records arrive and the reply has not. */
const askAgainMs = 300;

/** Beats that are due within this go along with what is due now. */
const beatTogetherMs = 150;

/** Links that are asked at once when a leader's renewals are overdue, or when a client knows a newer version. */
const linksWhenOverdue = 3;

/** Clients' questions cause no more than one comparison in this time. */
const pullEveryMs = 100;

/** What is compared. */
export interface Compared {
  readonly leaders: LeaderPlane;
  readonly repair: LeaderRepair;
  readonly membership: Membership;
}

export class Rounds {
  readonly #context: MemberContext;
  readonly #compared: Compared;
  #nonce = 0;
  #nextRoundMs: number;
  /** No link needs a beat before that. */
  #nextBeatMs = Infinity;
  #nextPullMs = 0;

  constructor(context: MemberContext, compared: Compared, nowMs: number) {
    this.#context = context;
    this.#compared = compared;
    this.#nextRoundMs = nowMs + context.tuning.roundMs * context.random();
  }

  get nextWakeMs(): number {
    return Math.min(this.#nextRoundMs, this.#nextBeatMs);
  }

  /** The acceptor opens the first round, so that both ends compare and measure at once. */
  linkUp(link: Link, nowMs: number): void {
    this.#nextBeatMs = Math.min(this.#nextBeatMs, nowMs + this.#context.tuning.beatMs);
    if (link.direction === 'inbound') this.begin(link, nowMs);
  }

  wake(nowMs: number): void {
    if (nowMs >= this.#nextRoundMs) {
      this.#nextRoundMs =
        nowMs + jittered(this.#context.tuning.roundMs, roundJitter, this.#context.random);
      const isOverdue = this.#compared.leaders.isOverdue(nowMs);
      this.#compare(isOverdue ? linksWhenOverdue : 1, isOverdue, nowMs);
    }
    if (nowMs >= this.#nextBeatMs) this.#beat(nowMs);
  }

  /** A client knows a newer version: compare at once, unless we just did. */
  pull(nowMs: number): void {
    if (nowMs < this.#nextPullMs) return;
    this.#nextPullMs = nowMs + pullEveryMs;
    this.#compare(linksWhenOverdue, true, nowMs);
  }

  /** The last comparison on this link left something out. */
  continueWith(id: LinkId, nowMs: number): void {
    const link = this.#context.links.get(id);
    if (link !== undefined) this.begin(link, nowMs);
  }

  /** Asks the other end whether it is there: it answers at once. */
  ping(link: Link, nowMs: number): void {
    link.measureAtMs = 0;
    this.begin(link, nowMs);
  }

  /** The link has brought a record. */
  pushArrived(link: Link, nowMs: number): void {
    if (link.clock.samples === 0 && link.asked !== undefined) {
      // P4.1: without a round trip its records look too young. The same nonce lets a late reply count.
      if (nowMs >= link.roundAtMs + askAgainMs) this.begin(link, nowMs, link.asked.nonce);
      return;
    }
    if (link.clock.roundTripMs <= slowRoundTripMs) return;
    // A question that is still open keeps its turn, because only the reply to the last one counts.
    const { asked, clock } = link;
    const pauseMs = asked?.isAnswered === false ? clock.roundTripMs : measureSlowAgainMs;
    if (nowMs >= (asked?.atMs ?? -Infinity) + pauseMs) this.ping(link, nowMs);
  }

  begin(link: Link, nowMs: number, nonce = this.#nonceFor(link, nowMs)): void {
    const { leaders, membership } = this.#compared;
    link.roundAtMs = nowMs;
    const frame: RoundFrame = {
      kind: 'round',
      sentAtMs: timestamp(nowMs),
      nonce,
      changes: leaders.records.hash,
      members: membership.hash,
    };
    this.#context.outbox.send(link.id, frame);
  }

  receiveRound(link: Link, frame: RoundFrame, nowMs: number): void {
    const { leaders, membership, repair } = this.#compared;
    const { nonce } = frame;
    link.clock.delayMs(frame.sentAtMs, nowMs);
    if (nonce !== 0) {
      const sentAtMs = timestamp(nowMs);
      this.#context.outbox.send(link.id, { kind: 'round-reply', sentAtMs, nonce });
    }
    if (frame.changes !== leaders.records.hash) repair.sendDigest(link.id);
    membership.receiveHash(link.id, frame.members, nowMs);
  }

  receiveReply({ asked, clock }: Link, reply: RoundReplyFrame, nowMs: number): void {
    const { nonce, sentAtMs } = reply;
    if (asked?.nonce !== nonce || asked.isAnswered) return;
    asked.isAnswered = true;
    clock.measured(nowMs - asked.atMs, sentAtMs, nowMs);
  }

  /** A reply is asked for now and then only: equal hashes need no answer, and answers cost. */
  #nonceFor(link: Link, nowMs: number): number {
    if (nowMs < link.measureAtMs) return 0;
    const isNew = link.clock.samples < firstSamples;
    link.measureAtMs = nowMs + (isNew ? measureAgainMs : measureEveryMs);
    this.#nonce = (this.#nonce % 0xffff_ffff) + 1;
    link.asked = { nonce: this.#nonce, atMs: nowMs, isAnswered: false };
    return this.#nonce;
  }

  /** With those links that were asked longest ago. Renewals are in no hash: who misses them tells what it has. */
  #compare(count: number, withDigest: boolean, nowMs: number): void {
    const links = this.#context.links.up().sort((a, b) => a.roundAtMs - b.roundAtMs);
    for (const link of links.slice(0, count)) {
      this.begin(link, nowMs);
      if (withDigest) this.#compared.repair.sendDigest(link.id);
    }
  }

  #beat(nowMs: number): void {
    const { links, tuning } = this.#context;
    this.#nextBeatMs = Infinity;
    for (const link of links.up()) {
      if (nowMs + beatTogetherMs >= link.sentAtMs + tuning.beatMs) this.begin(link, nowMs);
      this.#nextBeatMs = Math.min(this.#nextBeatMs, link.sentAtMs + tuning.beatMs);
    }
  }
}
