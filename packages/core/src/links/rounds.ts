/**
 * Decides when two members compare what they hold. In every round, a member sends the hashes of its
 * data over one link. If the peer's hashes differ, the two exchange versions. So anything that a
 * broken tree or a lost message missed is repaired within about one round.
 *
 * A round is also the heartbeat of a link. For that purpose, one is sent if the link has carried no
 * other frame for `beatMs`.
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

/** Each period varies randomly by this share, so that members do not act in step. */
const roundJitter = 0.2;

/**
 * How often a link's round trip is measured, because routes change. A new link is measured more
 * often, because many members may be starting together.
 */
const measureEveryMs = 60_000;
const measureAgainMs = 20_000;
const firstSamples = 2;

/**
 * A link's round trip is added to the age of every record that the link delivers. A round trip that
 * is longer than this was probably measured while one end was overloaded, so it is measured again
 * with each renewal.
 */
const slowRoundTripMs = 400;
const measureSlowAgainMs = 900;

/**
 * A link's first round-trip request is repeated after this time, if records arrive but the reply
 * does not.
 */
const askAgainMs = 300;

/** Heartbeats that are due within this time are sent together with those that are due now. */
const beatTogetherMs = 150;

/**
 * How many peers are asked immediately when a leader's renewals are overdue, or when a client knows
 * a newer version.
 */
const linksWhenOverdue = 3;

/** Requests from clients cause at most one comparison in this time. */
const pullEveryMs = 100;

/** The parts whose data a round compares. */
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
  /** The earliest time at which a link may need a heartbeat. */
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

  /** Compares at once because a client knows a newer version, unless a comparison has just run. */
  pull(nowMs: number): void {
    if (nowMs < this.#nextPullMs) return;
    this.#nextPullMs = nowMs + pullEveryMs;
    this.#compare(linksWhenOverdue, true, nowMs);
  }

  /** Continues a comparison on this link, because the differences did not fit into one page. */
  continueWith(id: LinkId, nowMs: number): void {
    const link = this.#context.links.get(id);
    if (link !== undefined) this.begin(link, nowMs);
  }

  /** Sends a round that the peer must answer at once. */
  ping(link: Link, nowMs: number): void {
    link.measureAtMs = 0;
    this.begin(link, nowMs);
  }

  /** The link has brought a record. */
  pushArrived(link: Link, nowMs: number): void {
    if (link.clock.samples === 0 && link.asked !== undefined) {
      // P4.1: until a round trip is measured, the records from this link look too young. The
      // repeated request has the same nonce, so that a late reply to the first still counts.
      if (nowMs >= link.roundAtMs + askAgainMs) this.begin(link, nowMs, link.asked.nonce);
      return;
    }
    if (link.clock.roundTripMs <= slowRoundTripMs) return;
    // Wait one round trip for an unanswered request. A new request would make its reply useless,
    // because only the reply to the latest request counts.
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

  /**
   * A round requests a reply only occasionally, because equal hashes need no answer and each frame
   * has a cost.
   */
  #nonceFor(link: Link, nowMs: number): number {
    if (nowMs < link.measureAtMs) return 0;
    const isNew = link.clock.samples < firstSamples;
    link.measureAtMs = nowMs + (isNew ? measureAgainMs : measureEveryMs);
    this.#nonce = (this.#nonce % 0xffff_ffff) + 1;
    link.asked = { nonce: this.#nonce, atMs: nowMs, isAnswered: false };
    return this.#nonce;
  }

  /**
   * Compares data with the peers whose last round is longest ago. The hashes do not cover renewals,
   * so a member that lacks renewals also sends a digest, which lists its versions.
   */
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
