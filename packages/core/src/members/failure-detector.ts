/**
 * Decides whom this member suspects, as SWIM does (Das, Gupta, Motivala, 2002), over links that stand. A port that refuses
 * is proof enough. Silence is not: other members are asked to probe the silent one, and only if none of them reaches it is
 * it suspected. What follows from a suspicion is decided in `membership.ts`.
 *
 * Each member is watched by its neighbours, some eight of them. A member that dies together with all its neighbours is
 * found by others: each checks a random member now and then, and some do whenever anybody is suspected. A check only finds
 * out whether a port accepts connections, and does not disturb the process.
 */
import type { Contact } from '../contact.ts';
import type { MemberContext } from '../context.ts';
import type { CloseCause } from '../effects.ts';
import type { DialOutcome } from '../events.ts';
import type { ProbeOutcome, ProbeReplyFrame, ProbeRequestFrame } from '../frames.ts';
import type { LinkId, NodeId } from '../ids.ts';
import type { Link } from '../links/links.ts';
import type { Overlay } from '../links/overlay.ts';
import type { Rounds } from '../links/rounds.ts';
import { jittered, pickSome } from '../random.ts';
import { DisputedMembers } from './disputed-members.ts';
import type { Membership } from './membership.ts';
import { PhiDetector } from './phi.ts';
import type { MemberRecord } from './state.ts';

/** At this phi the other end of a link is pinged, and again until it answers. */
const phiToPing = 1;
const pingEveryMs = 500;

/** Neighbours that take part in an indirect probe: of those that are not silent themselves. */
const helpersMax = 8;

/** Their answers come this much later than their probes may take. */
const answerMs = 300;

/**
 * A member that others reach, though we do not, is not probed again within this. After a claim in its name it is left alone
 * for a moment only, since anybody can make one.
 */
const reachedByOthersMs = 60_000;
const claimedMs = 5000;

/** Every member checks a disputed one (`disputed-members.ts`) within this, and after that ignores claims for so long. */
const disputedCheckMs = 5000;
const settledMs = 20_000;

/**
 * A member whose link ended is checked within this span, unless there is another link. If the link broke, it may have been
 * a leader's: the news of its successor comes first, because a suspicion goes to all links of the fleet.
 */
const checkAfterMs = { lost: [500, 600], ended: [0, 5000] } as const;

/** Each member checks a random one about this often, and after each suspicion so many of the fleet do it within a second. */
const checkEveryMs = 60_000;
const checksPerSuspicion = 12;

/** Some neighbours, and this member once more, try to reach a member that did not answer. */
interface IndirectProbe {
  readonly atMs: number;
  readonly pending: Set<LinkId | 'self'>;
  /** Whether anybody was able to tell that it does not answer. */
  unreached: boolean;
}

/** What the detector acts on. */
export interface Watched {
  readonly membership: Membership;
  readonly overlay: Overlay;
  readonly rounds: Rounds;
}

export class FailureDetector {
  readonly #context: MemberContext;
  readonly #watched: Watched;
  readonly #links = new Map<LinkId, { readonly phi: PhiDetector; pingAtMs: number }>();
  readonly #probes = new Map<NodeId, IndirectProbe>();
  /** Neighbours that asked us to probe a member. */
  readonly #askers = new Map<NodeId, Set<LinkId>>();
  /** Members that are taken to be alive, though we do not reach them, and until when. */
  readonly #assumedAlive = new Map<NodeId, number>();
  /** Members that this one suspected first, until that is refuted or they are reached. */
  readonly #suspectedByUs = new Set<NodeId>();
  readonly #disputed = new DisputedMembers();
  /** Members to check, and when. */
  readonly #checks = new Map<NodeId, number>();
  #randomCheckAtMs: number;
  #nextMs = Infinity;

  constructor(context: MemberContext, watched: Watched, nowMs: number) {
    this.#context = context;
    this.#watched = watched;
    this.#randomCheckAtMs = nowMs + jittered(checkEveryMs, 0.5, context.random);
  }

  get nextWakeMs(): number {
    return Math.min(this.#nextMs, this.#randomCheckAtMs);
  }

  /** An input came this late. If that is long, frames of others wait as well, and their silence does not count. */
  recordLateness(lateMs: number, nowMs: number): void {
    if (lateMs < this.#context.tuning.beatMs / 3) return;
    for (const { phi } of this.#links.values()) phi.ignoreSilence(nowMs);
  }

  linkUp({ id, peer }: Link, nowMs: number): void {
    const phi = new PhiDetector(this.#context.tuning.beatMs, nowMs);
    this.#links.set(id, { phi, pingAtMs: 0 });
    this.#wakeBy(phi.reachesAtMs(phiToPing));
    if (peer !== undefined) this.#reached(peer.nodeId, nowMs);
  }

  /** @param cause Undefined if this member ended the link. */
  linkDown({ id, peer }: Link, cause: CloseCause | undefined, nowMs: number): void {
    this.#links.delete(id);
    for (const askers of this.#askers.values()) askers.delete(id);
    for (const [nodeId, { pending }] of this.#probes) {
      if (pending.delete(id)) this.#concludeIfAnswered(nodeId, nowMs);
    }
    if (cause === undefined || peer === undefined) return;
    const [fromMs, toMs] = checkAfterMs[cause === 'lost' ? 'lost' : 'ended'];
    this.#checkAt(peer.nodeId, nowMs + fromMs + (toMs - fromMs) * this.#context.random());
  }

  frameArrived(link: Link, nowMs: number): void {
    this.#links.get(link.id)?.phi.frameArrived(nowMs);
  }

  dialEnded({ nodeId, generation }: Contact, outcome: DialOutcome, nowMs: number): void {
    const { lateness, links, members } = this.#context;
    const { membership } = this.#watched;
    const record = members.get(nodeId);
    if (record === undefined || record.state.contact.generation > generation) return;
    if (outcome === 'accepted') {
      if (this.#isDisputed(nodeId)) this.#reached(nodeId, nowMs);
      else membership.foundAlive(nodeId);
      return;
    }
    const isReached = outcome === 'answered';
    const isUnsure = outcome === 'lost' && lateness.isBusy(nowMs);
    const wasAsked = this.#answerAskers(
      record,
      isReached ? 'reached' : isUnsure ? 'unsure' : 'unreached',
    );
    const isLinked = links.upTo(nodeId) !== undefined;
    if (isReached) this.#reached(nodeId, nowMs);
    else if (outcome === 'refused' && !isLinked) this.#suspect(record, true, nowMs);
    else if (this.#probes.has(nodeId)) this.#recordUnreached(nodeId, 'self', isUnsure, nowMs);
    else if (membership.isFoundDead(nodeId)) this.#suspect(record, false, nowMs);
    else if (!wasAsked || this.#isDisputed(nodeId)) this.#probeIndirectly(record, nowMs);
  }

  /** A neighbour does not reach that member, and asks whether we do. */
  receiveRequest(link: LinkId, { idHash }: ProbeRequestFrame, nowMs: number): void {
    const { members, own } = this.#context;
    const [record] = members.byIdHash(idHash);
    const contact = record?.state.contact;
    if (contact?.nodeId === own.contact.nodeId) {
      this.#reply(link, idHash, 'reached');
      return;
    }
    if (contact === undefined || !this.#watched.overlay.probe(contact, 'probe', nowMs)) {
      this.#reply(link, idHash, 'unsure');
      return;
    }
    const askers = this.#askers.get(contact.nodeId) ?? new Set();
    this.#askers.set(contact.nodeId, askers.add(link));
  }

  receiveReply(link: LinkId, { idHash, outcome }: ProbeReplyFrame, nowMs: number): void {
    for (const { state } of this.#context.members.byIdHash(idHash)) {
      const { nodeId } = state.contact;
      if (!this.#probes.has(nodeId)) continue;
      if (outcome === 'reached') {
        this.#probes.delete(nodeId);
        this.#assumedAlive.set(nodeId, nowMs + reachedByOthersMs);
      } else this.#recordUnreached(nodeId, link, outcome === 'unsure', nowMs);
    }
  }

  /** A newer record came in this member's name. If this member suspected it, it checks again. */
  memberClaimed(nodeId: NodeId, nowMs: number): void {
    const { links, random } = this.#context;
    if (links.upTo(nodeId) !== undefined) return;
    if ((this.#assumedAlive.get(nodeId) ?? 0) > nowMs + claimedMs) return;
    this.#disputed.recordClaim(nodeId, nowMs);
    if (this.#isDisputed(nodeId)) {
      if (!this.#probes.has(nodeId)) this.#checkAt(nodeId, nowMs + disputedCheckMs * random());
      return;
    }
    this.#probes.delete(nodeId);
    this.#assumedAlive.set(nodeId, nowMs + claimedMs);
    if (!this.#suspectedByUs.delete(nodeId)) return;
    this.#checkAt(nodeId, nowMs + claimedMs + 1000 * random());
  }

  /** A member may have died, and others with it, together with all their neighbours. */
  memberSuspected(nowMs: number): void {
    const { members, random } = this.#context;
    if (random() * members.live < checksPerSuspicion) {
      this.#checkRandomMember(nowMs + 1000 * random());
    }
  }

  /** Finds out whether anybody is there, unless that is known already. */
  check(nodeId: NodeId, nowMs: number): void {
    const { links, members } = this.#context;
    this.#checks.delete(nodeId);
    const record = members.get(nodeId);
    if (record === undefined || members.presenceOf(record) === 'left') return;
    if (!this.#isDisputed(nodeId) && (record.suspected || !members.isLive(record))) return;
    if (links.upTo(nodeId) !== undefined) return;
    const isUnderWay = this.#watched.overlay.probe(record.state.contact, 'look', nowMs);
    if (!isUnderWay) this.#checkAt(nodeId, nowMs + 200);
  }

  wake(nowMs: number): void {
    const { links, random, tuning } = this.#context;
    if (nowMs >= this.#randomCheckAtMs) {
      this.#randomCheckAtMs = nowMs + jittered(checkEveryMs, 0.5, random);
      this.#checkRandomMember(nowMs);
    }
    if (nowMs < this.#nextMs) return;
    this.#nextMs = Infinity;
    for (const link of links.up()) this.#watch(link, nowMs);
    for (const [nodeId, { atMs }] of [...this.#probes]) {
      const dueMs = atMs + tuning.probeTimeoutMs + answerMs;
      if (nowMs >= dueMs) this.#conclude(nodeId, nowMs);
      else this.#wakeBy(dueMs);
    }
    for (const [nodeId, atMs] of [...this.#checks]) {
      if (nowMs >= atMs) this.check(nodeId, nowMs);
      else this.#wakeBy(atMs);
    }
    for (const [nodeId, untilMs] of this.#assumedAlive) {
      if (nowMs >= untilMs) this.#assumedAlive.delete(nodeId);
    }
    this.#disputed.expire(nowMs);
  }

  /** A silent link is pinged at first, then its other end is probed by others, and in the end the link is closed. */
  #watch(link: Link, nowMs: number): void {
    const watched = this.#links.get(link.id);
    if (watched === undefined || link.peer === undefined) return;
    const { phi } = watched;
    const pingFromMs = phi.reachesAtMs(phiToPing);
    if (nowMs < pingFromMs) {
      this.#wakeBy(pingFromMs);
      return;
    }
    const { members, tuning } = this.#context;
    const { overlay, rounds } = this.#watched;
    if (nowMs >= watched.pingAtMs) {
      watched.pingAtMs = nowMs + pingEveryMs;
      rounds.ping(link, nowMs);
    }
    this.#wakeBy(watched.pingAtMs);
    const probeAtMs = phi.reachesAtMs(tuning.phiThreshold);
    if (nowMs < probeAtMs) {
      this.#wakeBy(probeAtMs);
      return;
    }
    const record = members.get(link.peer.nodeId);
    if (record !== undefined) this.#probeIndirectly(record, nowMs);
    // By now the probes are answered, and the link is of no use whatever the answers were.
    const overAtMs = probeAtMs + 2 * tuning.probeTimeoutMs;
    if (nowMs >= overAtMs) overlay.close(link, 'silent for too long', nowMs);
    else this.#wakeBy(overAtMs);
  }

  /** Asks some neighbours to reach this member, and tries once more by itself. */
  #probeIndirectly(record: MemberRecord, nowMs: number): void {
    const { links, members, outbox, random, tuning } = this.#context;
    const { contact, idHash } = record.state;
    const { nodeId } = contact;
    if (this.#probes.has(nodeId) || !members.isLive(record)) return;
    const isAssumed = this.#assumedAlive.has(nodeId) || record.suspected;
    if (isAssumed && !this.#isDisputed(nodeId)) return;
    const others = links.up().filter(({ id }) => this.#isResponsive(id, nowMs));
    const helpers = pickSome(others, helpersMax, random).map(({ id }) => id);
    const pending = new Set<LinkId | 'self'>(helpers);
    if (this.#watched.overlay.probe(contact, 'probe', nowMs)) pending.add('self');
    this.#probes.set(nodeId, { atMs: nowMs, pending, unreached: false });
    for (const link of helpers) outbox.send(link, { kind: 'probe-request', idHash });
    this.#wakeBy(nowMs + tuning.probeTimeoutMs + answerMs);
  }

  #isResponsive(link: LinkId, nowMs: number): boolean {
    const phi = this.#links.get(link)?.phi;
    return phi !== undefined && nowMs < phi.reachesAtMs(phiToPing);
  }

  /** One of those that tried did not reach the member, or cannot tell. */
  #recordUnreached(nodeId: NodeId, by: LinkId | 'self', isUnsure: boolean, nowMs: number): void {
    const probe = this.#probes.get(nodeId);
    if (probe?.pending.delete(by) !== true) return;
    probe.unreached ||= !isUnsure;
    this.#concludeIfAnswered(nodeId, nowMs);
  }

  #concludeIfAnswered(nodeId: NodeId, nowMs: number): void {
    if (this.#probes.get(nodeId)?.pending.size === 0) this.#conclude(nodeId, nowMs);
  }

  /** No member has reached that one. If none could tell, it is checked once more. */
  #conclude(nodeId: NodeId, nowMs: number): void {
    const probe = this.#probes.get(nodeId);
    this.#probes.delete(nodeId);
    const record = this.#context.members.get(nodeId);
    if (probe === undefined || record === undefined) return;
    if (probe.unreached) {
      this.#suspect(record, false, nowMs);
      this.#watched.overlay.rotate(); // our neighbours may be cut off as we are
    } else this.#checkAt(nodeId, nowMs + 1000);
  }

  #suspect(record: MemberRecord, isProof: boolean, nowMs: number): void {
    const { membership, overlay } = this.#watched;
    const { nodeId } = record.state.contact;
    this.#probes.delete(nodeId);
    this.#checks.delete(nodeId);
    const link = this.#context.links.upTo(nodeId);
    if (link !== undefined) overlay.close(link, 'nobody reaches the other end', nowMs);
    this.#suspectedByUs.add(nodeId);
    const isSure = isProof ? this.#disputed.has(nodeId) : this.#disputed.recordFailure(nodeId);
    if (isSure) membership.foundDead(record, nowMs);
    membership.suspect(nodeId, nowMs);
  }

  /** Whether claims in its name do not count, because another member may be making them. */
  #isDisputed(nodeId: NodeId): boolean {
    return this.#disputed.has(nodeId) || this.#watched.membership.isFoundDead(nodeId);
  }

  /** This member reached that one itself. If it was disputed, claims are ignored for a while. */
  #reached(nodeId: NodeId, nowMs: number): void {
    this.#probes.delete(nodeId);
    this.#checks.delete(nodeId);
    this.#suspectedByUs.delete(nodeId);
    if (this.#disputed.settle(nodeId)) this.#assumedAlive.set(nodeId, nowMs + settledMs);
    else this.#assumedAlive.delete(nodeId);
    this.#watched.membership.foundAlive(nodeId);
  }

  /** Returns whether anybody had asked. */
  #answerAskers({ state }: MemberRecord, outcome: ProbeOutcome): boolean {
    const { nodeId } = state.contact;
    for (const link of this.#askers.get(nodeId) ?? []) this.#reply(link, state.idHash, outcome);
    return this.#askers.delete(nodeId);
  }

  #reply(link: LinkId, idHash: number, outcome: ProbeOutcome): void {
    this.#context.outbox.send(link, { kind: 'probe-reply', idHash, outcome });
  }

  #checkAt(nodeId: NodeId, atMs: number): void {
    this.#checks.set(nodeId, Math.min(atMs, this.#checks.get(nodeId) ?? Infinity));
    this.#wakeBy(atMs);
  }

  #checkRandomMember(atMs: number): void {
    const { links, members, own, random } = this.#context;
    const fits = ({ state: { contact }, suspected }: MemberRecord): boolean =>
      !suspected &&
      contact.nodeId !== own.contact.nodeId &&
      links.upTo(contact.nodeId) === undefined;
    const [record] = members.sample(1, fits, random);
    if (record !== undefined) this.#checkAt(record.state.contact.nodeId, atMs);
  }

  #wakeBy(atMs: number): void {
    this.#nextMs = Math.min(this.#nextMs, atMs);
  }
}
