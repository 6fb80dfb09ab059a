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
   * Tells the election that its watch may need to move to the client's preferred member (the home). Called when the
   * home changes, and then in each round until the watch has moved.
   */
  onMove(): void;
}

type Parts = ListParts & { readonly lists: MemberLists; readonly random: Random };

const firstSeedDial = 5;

export class SecondOpinions {
  readonly #parts: Parts;
  /** The watched elections. The last one in the set gets the next second opinion. */
  #subjects = new Set<WatchedElection>();
  readonly #dials: TokenBucket;
  /** When a leader last became overdue, or the client last moved to another member. */
  #sinceMs = 0;
  /**
   * Counts the new connections since `#sinceMs`, including those that were skipped because no
   * member was available.
   */
  #dialCount = 0;
  #askedAtMs = -Infinity;
  #open = 0;
  /**
   * No connection is opened before this time. It is set after each second opinion, because a slow
   * answer means that the members or this process are busy.
   */
  #busyUntilMs = 0;
  #cancelRound: CancelTimer = () => undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#dials = new TokenBucket(tuning.dials, parts.clock.nowMs());
  }

  add(subject: WatchedElection): void {
    if (this.#subjects.size === 0) this.#restart(tuning.spareAfterMs, 1);
    this.#subjects.add(subject);
  }

  remove(subject: WatchedElection): void {
    this.#subjects.delete(subject);
    if (this.#subjects.size === 0) this.#cancelRound();
  }

  /**
   * Makes `endpoint` the client's home, the member that it watches. An election that still watches
   * another member asks `endpoint` at once if its leader is overdue.
   */
  moveTo(endpoint: Address): void {
    const { endpoints } = this.#parts;
    if (endpoints.home === endpoint) return;
    endpoints.moveTo(endpoint);
    if (this.#subjects.size > 0) this.#restart(tuning.spareAfterMs, 1);
    for (const subject of [...this.#subjects]) {
      if (needsSecondOpinion(subject) && subject.watch.endpoint !== endpoint)
        this.#ask(subject, endpoint);
      subject.onMove();
    }
  }

  /** Called when the renewals of the leader of `subject` have become overdue. */
  suspect(subject: WatchedElection): void {
    this.#subjects.delete(subject);
    this.#subjects.add(subject);
    this.#restart(tuning.pauseMinMs, tuning.pauseSpread);
    this.#ask(subject, this.#spareFor(subject));
  }

  /** Called when a call to the leader has failed. Queries the spare member, at most once per `pauseMinMs`. */
  leaderFailed(subject: WatchedElection): void {
    if (this.#parts.clock.nowMs() - this.#askedAtMs < tuning.pauseMinMs) return;
    if (!needsSecondOpinion(subject)) this.#ask(subject, this.#spareFor(subject));
  }

  #restart(pauseMs: number, spread: number): void {
    this.#sinceMs = this.#parts.clock.nowMs();
    this.#dialCount = 0;
    this.#schedule(pauseMs, spread);
  }

  #schedule(pauseMs: number, spread: number): void {
    const { clock, random } = this.#parts;
    this.#cancelRound();
    this.#cancelRound = startStallTolerantTimer(clock, pauseMs * (1 + spread * random()), () => {
      this.#round();
    });
  }

  #round(): void {
    const { clock, endpoints, lists, transport } = this.#parts;
    const nowMs = clock.nowMs();
    const { pauseMaxMs, pauseMinMs, pauseShare, pauseSpread } = tuning;
    const pauseMs = pauseShare * (nowMs - this.#sinceMs - pauseMinMs);
    this.#schedule(Math.min(pauseMaxMs, Math.max(pauseMinMs, pauseMs)), pauseSpread);
    lists.refreshIfDue();
    // P13.2: close the extra connections that searches have opened.
    transport.keepOnly?.(endpoints.homeAndSpare);
    const subjects = [...this.#subjects].filter(({ watch }) => !watch.isSilent);
    // P13.4: retry moving watches to the home member. This needs polling, because no event fires when it becomes
    // usable again, for example when its ejection ends.
    for (const each of subjects) if (each.watch.endpoint !== endpoints.home) each.onMove();
    const overdueSubject = subjects.findLast(needsSecondOpinion);
    // P13.4: prefer an election that watches the home member, because only its lookup can move the home from an
    // elector to a node.
    const atHome = subjects.findLast(({ watch }) => watch.endpoint === endpoints.home);
    const subject = overdueSubject ?? atHome ?? subjects.at(-1);
    if (subject === undefined) return;
    const isBusy = this.#open > 0 || nowMs < this.#busyUntilMs;
    const endpoint = isBusy
      ? undefined
      : (this.#dialFor(subject, nowMs) ?? this.#pickForUpkeep(nowMs));
    this.#ask(subject, endpoint ?? (overdueSubject && this.#spareFor(overdueSubject)));
    // At first, the election that became overdue last gets all new connections. Afterwards the elections take turns.
    if (overdueSubject !== undefined && pauseMs > pauseMinMs) {
      this.#subjects = new Set([overdueSubject, ...this.#subjects]);
    }
  }

  #spareFor({ watch }: WatchedElection): Address | undefined {
    const { clock, endpoints } = this.#parts;
    return endpoints.pick(clock.nowMs(), new Set([watch.endpoint]));
  }

  /**
   * Picks a member for a new connection, because the spare may be partitioned too. Of every four picks, the third is
   * an elector, in case all nodes are partitioned. If the watched node holds a vacancy or a retraction, the elector
   * is picked fourth instead, a minute later. Such a record shows that the node still receives gossip from the
   * electors, so the problem is with etcd.
   */
  #dialFor({ watch }: WatchedElection, nowMs: number): Address | undefined {
    const { endpoints } = this.#parts;
    if (nowMs - watch.leaderlessAtMs < monitorTuning.changeMs) return undefined;
    // P5.10: skip ahead to the seeds. If an earlier outage has drained `#dials`, they would be tried minutes late.
    if (nowMs - this.#sinceMs > tuning.seedAfterMs)
      this.#dialCount = Math.max(this.#dialCount, firstSeedDial);
    const record = watch.answer.carried?.sealed.record;
    // A leader that loses its lease retracts its record by publishing a renewal with `validityMs` 0.
    const electorDial = record?.kind === 'vacancy' || record?.validityMs === 0 ? 3 : 2;
    const shouldDialElector =
      this.#dialCount % 4 === electorDial || endpoints.isElector(watch.endpoint);
    // P5.10: try the seeds too, because they may be the only reachable members. They are tried late, because all
    // clients share the same seeds.
    const shouldDialSeed =
      this.#dialCount >= firstSeedDial && (this.#dialCount - firstSeedDial) % 4 === 0;
    const seed = shouldDialSeed ? endpoints.pickNew(nowMs, 'seed') : undefined;
    const elector = shouldDialElector ? endpoints.pickNew(nowMs, 'elector') : undefined;
    const endpoint = seed ?? elector ?? endpoints.pickNew(nowMs, 'node');
    if (endpoint !== undefined && !this.#dials.take(nowMs)) return undefined;
    this.#dialCount++;
    return endpoint;
  }

  /**
   * Picks a member to ask in order to maintain the client's two connections. A request is due if
   * the home and the spare are not the two best members, or if the spare's connection would
   * otherwise be closed as idle.
   */
  #pickForUpkeep(nowMs: number): Address | undefined {
    const { endpoints } = this.#parts;
    const { home, homeAndSpare } = endpoints;
    const nodes = homeAndSpare.filter((each) => !endpoints.isElector(each));
    const node = nodes.length < 2 ? endpoints.pickNew(nowMs, 'node') : undefined;
    const endpoint = node ?? endpoints.pick(nowMs, new Set(homeAndSpare.slice(0, 1)));
    if (endpoint === undefined) return undefined;
    const isSettled = endpoints.isConnected(endpoint) && (nodes.length === 0 || nodes[0] === home);
    const pauseMs = isSettled ? Infinity : (nowMs - this.#sinceMs) / 3;
    const isDue = nowMs - this.#askedAtMs >= Math.min(pauseMs, endpointTuning.upkeepMs);
    return isDue ? endpoint : undefined;
  }

  #ask(subject: WatchedElection, endpoint: Address | undefined): void {
    const { clock, endpoints, transport } = this.#parts;
    if (endpoint === undefined) return;
    const askedAtMs = clock.nowMs();
    this.#askedAtMs = askedAtMs;
    this.#open++;
    void subject.ask(endpoint).then(() => {
      const nowMs = clock.nowMs();
      const cooldownMs = Math.min(tuning.pauseMaxMs, tuning.cooldownFactor * (nowMs - askedAtMs));
      this.#open--;
      this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs + cooldownMs);
      transport.keepOnly?.(endpoints.homeAndSpare);
    });
  }
}

/**
 * Whether the election needs a second opinion. It needs none if its node is silent, because a
 * silent node is replaced anyway.
 */
function needsSecondOpinion({ watch }: WatchedElection): boolean {
  return watch.isOverdue && !watch.isSilent;
}
