/**
 * Schedules second opinions: lookups at a member other than the watched node. A node that reports no leader may be
 * partitioned or malicious, but is nearly always right. The lookups are therefore rate-limited, or clients would
 * overload the nodes in every etcd outage. In a healthy cluster, the same lookups keep the spare connection open, and
 * find a node for a client that is watching an elector.
 *
 * Rule P13.1: If the watched node responds but reports no leader, the client queries its spare member (P13.2) at
 * once, for each election. Later lookups share one schedule, which slows down but never stops, and few of them open a
 * connection (`opinionTuning`). The client also queries the spare, at a limited rate, if a call to the leader fails.
 */
import { TokenBucket, type Address, type Random } from '@herald/core';
import type { LeaderAnswer } from '@herald/wire';
import { startStallTolerantTimer, type CancelTimer } from '../base/clock.ts';
import type { ListParts, MemberLists } from './member-lists.ts';
import { endpointTuning, monitorTuning, opinionTuning as tuning } from '../base/tuning.ts';

/** The part of a `NodeWatch` that this file reads. */
interface WatchState {
  readonly endpoint: Address;
  readonly answer: LeaderAnswer;
  readonly isSilent: boolean;
  readonly isOverdue: boolean;
  readonly leaderlessAtMs: number;
}

/** An election with an open watch. */
export interface WatchedElection {
  readonly watch: WatchState;
  /** Asks `endpoint` who leads, and acts on the answer. */
  ask(endpoint: Address): Promise<void>;
  /**
   * Called when the client's preferred member changes, and then periodically until this election's watch has moved
   * there.
   */
  onMove(): void;
}

type Parts = ListParts & { readonly lists: MemberLists; readonly random: Random };

const firstSeedDialIndex = 5;

export class SecondOpinions {
  readonly #parts: Parts;
  /** The watched elections. The last one in the set is the next to be cross-checked at another member. */
  #watchedElections = new Set<WatchedElection>();
  readonly #dials: TokenBucket;
  /** When a leader last became overdue, or the client last moved to another member. */
  #scheduleStartMs = 0;
  /**
   * Counts the new connections since `#scheduleStartMs`, including those that were skipped because no
   * member was available.
   */
  #dialCount = 0;
  #askedAtMs = -Infinity;
  #pendingLookups = 0;
  /**
   * No connection is opened before this time. Slower lookups push it further out, because they indicate that the
   * members or this process are busy.
   */
  #busyUntilMs = 0;
  #cancelRound: CancelTimer = () => undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#dials = new TokenBucket(tuning.dials, parts.clock.nowMs());
  }

  add(election: WatchedElection): void {
    if (this.#watchedElections.size === 0) this.#restart(tuning.spareAfterMs, 1);
    this.#watchedElections.add(election);
  }

  remove(election: WatchedElection): void {
    this.#watchedElections.delete(election);
    if (this.#watchedElections.size === 0) this.#cancelRound();
  }

  /**
   * Makes `endpoint` the preferred member for all watches. Elections whose leader has missed renewals query it at once,
   * unless they already watch it.
   */
  moveTo(endpoint: Address): void {
    const { endpoints } = this.#parts;
    if (endpoints.home === endpoint) return;
    endpoints.moveTo(endpoint);
    if (this.#watchedElections.size > 0) this.#restart(tuning.spareAfterMs, 1);
    for (const election of [...this.#watchedElections]) {
      if (needsSecondOpinion(election) && election.watch.endpoint !== endpoint)
        this.#ask(election, endpoint);
      election.onMove();
    }
  }

  /** Called when the election's leader has missed renewals. Starts cross-checking the watched node at other members. */
  suspect(election: WatchedElection): void {
    this.#watchedElections.delete(election);
    this.#watchedElections.add(election);
    this.#restart(tuning.pauseMinMs, tuning.pauseSpread);
    this.#ask(election, this.#pickOtherMember(election));
  }

  /**
   * Called when a call to the leader has failed. Queries a member other than the watched one, at most once per
   * `pauseMinMs`. Skips an election that `needsSecondOpinion`, because the regular rounds already query for it.
   */
  leaderFailed(election: WatchedElection): void {
    if (this.#parts.clock.nowMs() - this.#askedAtMs < tuning.pauseMinMs) return;
    if (!needsSecondOpinion(election)) this.#ask(election, this.#pickOtherMember(election));
  }

  #restart(pauseMs: number, spread: number): void {
    this.#scheduleStartMs = this.#parts.clock.nowMs();
    this.#dialCount = 0;
    this.#schedule(pauseMs, spread);
  }

  #schedule(pauseMs: number, spread: number): void {
    const { clock, random } = this.#parts;
    this.#cancelRound();
    this.#cancelRound = startStallTolerantTimer(clock, pauseMs * (1 + spread * random()), () => {
      this.#runRound();
    });
  }

  #runRound(): void {
    const { clock, endpoints, lists, transport } = this.#parts;
    const nowMs = clock.nowMs();
    const { pauseMaxMs, pauseMinMs, pauseShare, pauseSpread } = tuning;
    const pauseMs = pauseShare * (nowMs - this.#scheduleStartMs - pauseMinMs);
    this.#schedule(Math.min(pauseMaxMs, Math.max(pauseMinMs, pauseMs)), pauseSpread);
    lists.refreshIfDue();
    // P13.2: close the extra connections that searches have opened.
    transport.keepOnly?.(endpoints.homeAndSpare);
    const watchedElections = [...this.#watchedElections].filter(({ watch }) => !watch.isSilent);
    // P13.4: retry moving watches to the preferred member (`home`). This polls, because no event signals that a failed
    // member may be used again.
    for (const each of watchedElections) if (each.watch.endpoint !== endpoints.home) each.onMove();
    const overdueElection = watchedElections.findLast(needsSecondOpinion);
    // P13.4: choose an election that watches the preferred member (`home`). If that member is an elector, only such an
    // election's lookup can switch the client to a node.
    const electionWatchingHome = watchedElections.findLast(
      ({ watch }) => watch.endpoint === endpoints.home,
    );
    const election = overdueElection ?? electionWatchingHome ?? watchedElections.at(-1);
    if (election === undefined) return;
    const isBusy = this.#pendingLookups > 0 || nowMs < this.#busyUntilMs;
    const endpoint = isBusy
      ? undefined
      : (this.#pickMemberToDial(election, nowMs) ?? this.#pickForUpkeep(nowMs));
    this.#ask(election, endpoint ?? (overdueElection && this.#pickOtherMember(overdueElection)));
    // Rotate the leaderless elections once the interval has begun to grow. Until then, the election that lost its
    // leader most recently gets all new connections.
    if (overdueElection !== undefined && pauseMs > pauseMinMs) {
      this.#watchedElections = new Set([overdueElection, ...this.#watchedElections]);
    }
  }

  #pickOtherMember({ watch }: WatchedElection): Address | undefined {
    const { clock, endpoints } = this.#parts;
    return endpoints.pick(clock.nowMs(), new Set([watch.endpoint]));
  }

  /**
   * Picks a member for a new connection, in case both connected members are partitioned. One pick in four is an
   * elector, in case all nodes are partitioned. That is normally the third pick. It is the fourth, a minute later, if
   * the watched node knows that the leader gave up or is gone: gossip then still works, so the problem is with etcd.
   */
  #pickMemberToDial({ watch }: WatchedElection, nowMs: number): Address | undefined {
    const { endpoints } = this.#parts;
    if (nowMs - watch.leaderlessAtMs < monitorTuning.changeMs) return undefined;
    // P5.10: skip ahead to the seeds. Otherwise they would be tried minutes late if an earlier outage has used up the
    // `#dials` rate limit.
    if (nowMs - this.#scheduleStartMs > tuning.seedAfterMs)
      this.#dialCount = Math.max(this.#dialCount, firstSeedDialIndex);
    const record = watch.answer.carried?.sealed.record;
    // A leader that loses its lease retracts its record by publishing a renewal with `validityMs` 0.
    const electorDialIndex = record?.kind === 'vacancy' || record?.validityMs === 0 ? 3 : 2;
    const shouldDialElector =
      this.#dialCount % 4 === electorDialIndex || endpoints.isElector(watch.endpoint);
    // P5.10: try the seeds too, because they may be the only reachable members. They are tried late, because all
    // clients share the same seeds.
    const shouldDialSeed =
      this.#dialCount >= firstSeedDialIndex && (this.#dialCount - firstSeedDialIndex) % 4 === 0;
    const seed = shouldDialSeed ? endpoints.pickNew(nowMs, 'seed') : undefined;
    const elector = shouldDialElector ? endpoints.pickNew(nowMs, 'elector') : undefined;
    const endpoint = seed ?? elector ?? endpoints.pickNew(nowMs, 'node');
    if (endpoint !== undefined && !this.#dials.take(nowMs)) return undefined;
    this.#dialCount++;
    return endpoint;
  }

  /**
   * Picks a member to query in order to maintain the client's two connections (`homeAndSpare`). A request is due if a
   * better member is available, or if the backup connection is about to be closed as idle.
   */
  #pickForUpkeep(nowMs: number): Address | undefined {
    const { endpoints } = this.#parts;
    const { home, homeAndSpare } = endpoints;
    const nodes = homeAndSpare.filter((each) => !endpoints.isElector(each));
    const node = nodes.length < 2 ? endpoints.pickNew(nowMs, 'node') : undefined;
    const endpoint = node ?? endpoints.pick(nowMs, new Set(homeAndSpare.slice(0, 1)));
    if (endpoint === undefined) return undefined;
    const isSettled = endpoints.isConnected(endpoint) && (nodes.length === 0 || nodes[0] === home);
    const pauseMs = isSettled ? Infinity : (nowMs - this.#scheduleStartMs) / 3;
    const isDue = nowMs - this.#askedAtMs >= Math.min(pauseMs, endpointTuning.upkeepMs);
    return isDue ? endpoint : undefined;
  }

  #ask(election: WatchedElection, endpoint: Address | undefined): void {
    const { clock, endpoints, transport } = this.#parts;
    if (endpoint === undefined) return;
    const askedAtMs = clock.nowMs();
    this.#askedAtMs = askedAtMs;
    this.#pendingLookups++;
    void election.ask(endpoint).then(() => {
      const nowMs = clock.nowMs();
      const cooldownMs = Math.min(tuning.pauseMaxMs, tuning.cooldownFactor * (nowMs - askedAtMs));
      this.#pendingLookups--;
      this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs + cooldownMs);
      transport.keepOnly?.(endpoints.homeAndSpare);
    });
  }
}

/**
 * Whether to look up the leader at another member: the watched node responds, but the leader's renewals are missing. An
 * unresponsive node is replaced anyway.
 */
function needsSecondOpinion({ watch }: WatchedElection): boolean {
  return watch.isOverdue && !watch.isSilent;
}
