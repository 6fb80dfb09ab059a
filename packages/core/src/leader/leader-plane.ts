/**
 * The leader records that this member holds, and what it knows of the other end of each link: which versions are held
 * there, and whether the link is a branch of the broadcast tree. How news travels is decided in `tree.ts`, and how
 * losses are repaired in `repair.ts`.
 */
import type { MemberContext } from '../context.ts';
import type { PushFrame, PushMode } from '../frames.ts';
import type { ElectionName, LinkId } from '../ids.ts';
import { limits } from '../limits.ts';
import { timestamp } from '../links/link-clock.ts';
import type { Link } from '../links/links.ts';
import { isNewer } from '../version.ts';
import type { Version } from '../version.ts';
import { HeldRecords } from './held-records.ts';
import type { ChangeTrace } from './held-records.ts';
import { ageMs } from './record.ts';
import type { HeldRecord } from './record.ts';

export interface LeaderCounters {
  readonly pushesSent: Record<PushMode, number>;
  /** Pushes received that were newer than what was held; equal to it; older than it. */
  news: number;
  duplicates: number;
  stale: number;
}

/** The other end of a link. */
export interface LeaderPeer {
  readonly link: Link;
  /** Whether news is pushed to it at once. Otherwise it is pushed later, and only if the peer lacks it by then. */
  eager: boolean;
  /** The last prune or graft that was sent to it, unless it has sent one itself since. */
  told: { readonly kind: 'graft' | 'prune'; readonly atMs: number } | undefined;
  /** The newest version of each election that it is known to hold: it sent that version, or we did. */
  readonly known: Map<ElectionName, Version>;
  /** Elections whose overdue renewal it asked for while we lacked it, too. */
  readonly awaited: Set<ElectionName>;
}

export class LeaderPlane {
  readonly records: HeldRecords;
  readonly peers = new Map<LinkId, LeaderPeer>();
  readonly counters: LeaderCounters = {
    pushesSent: { eager: 0, lazy: 0, repair: 0 },
    news: 0,
    duplicates: 0,
    stale: 0,
  };
  readonly #outbox: MemberContext['outbox'];

  constructor({ outbox, tuning }: Pick<MemberContext, 'outbox' | 'tuning'>) {
    this.#outbox = outbox;
    this.records = new HeldRecords(tuning.forgetMs, outbox);
  }

  held(election: ElectionName): HeldRecord | undefined {
    return this.records.get(election)?.held;
  }

  trace(election: ElectionName): ChangeTrace | undefined {
    return this.records.get(election)?.trace;
  }

  /** Whether a leader's renewals seem to miss this member. */
  isOverdue(nowMs: number): boolean {
    return this.records.isOverdue((link) => this.peers.has(link), nowMs);
  }

  isEager(link: LinkId): boolean {
    return this.peers.get(link)?.eager ?? false;
  }

  /** The links that are branches of the tree. */
  treeLinks(): LinkId[] {
    return [...this.peers.values()].flatMap(({ eager, link }) => (eager ? link.id : []));
  }

  /** A new link starts eager: at worst it brings one duplicate, and is pruned. */
  linkUp(link: Link): void {
    this.peers.set(link.id, {
      link,
      eager: true,
      told: undefined,
      known: new Map(),
      awaited: new Set(),
    });
  }

  linkDown(link: LinkId): void {
    this.peers.delete(link);
  }

  /**
   * Forgets these elections, because the key that signed their records is no longer trusted. What peers are known to hold
   * of them is forgotten, too: otherwise no true record with an older version would ever be sent to them.
   */
  disown(elections: readonly ElectionName[]): void {
    for (const election of elections) {
      this.records.forget(election);
      for (const peer of this.peers.values()) peer.known.delete(election);
    }
  }

  /** Sends the record to those that lack it, as one and the same frame, so that it is encoded once. */
  push(peers: Iterable<LeaderPeer>, election: ElectionName, mode: PushMode, nowMs: number): void {
    const { held, trace } = this.records.require(election);
    const { hops, sealed } = held;
    const { version } = sealed.record;
    const sentAtMs = timestamp(nowMs);
    const ageNowMs = Math.min(ageMs(held, nowMs), limits.ageMsMax);
    const frame: PushFrame = { kind: 'push', sentAtMs, mode, sealed, ageMs: ageNowMs, hops };
    for (const { known, link } of peers) {
      if (!isNewer(version, known.get(election))) continue;
      known.set(election, version);
      this.counters.pushesSent[mode]++;
      if (version.renewal === trace.version.renewal) trace.pushesSent[mode]++;
      this.#outbox.send(link.id, frame);
    }
  }
}
