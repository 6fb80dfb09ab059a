/**
 * Decides when a client asks a member other than its watched node (a second opinion), and which one. A node that
 * reports no leader may be cut off or lying, but nearly always there really is none, and clients that kept asking
 * around would overload the nodes in every outage of etcd. While all is well, the same request keeps the spare
 * connected, and finds a node for a client that watches an elector.
 *
 * Rule P13.1: If its node answers but names no leader, a client asks its spare (P13.2) at once, for each election.
 * Later opinions share one schedule, which slows down but never stops, and few of them open a connection
 * (`opinionTuning`). It also asks its spare, at a limited rate, if a call fails at the leader that its node names.
 */
import { TokenBucket, type Address, type Random } from '@herald/core';
import type { LeaderAnswer } from '@herald/wire';
import { startPatientTimer, type CancelTimer } from '../base/clock.ts';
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

/** An election whose node is watched. */
export interface Subject {
  readonly watch: WatchState;
  /** Asks `endpoint` who leads, and acts on the answer. */
  ask(endpoint: Address): Promise<void>;
  /** Called when the client's home has changed, and in each round while another member is watched. */
  onMove(): void;
}

type Parts = ListParts & { readonly lists: MemberLists; readonly random: Random };

const firstSeedsTurn = 5;

export class SecondOpinions {
  readonly #parts: Parts;
  /** The watched elections. The last one in the set gets the next second opinion. */
  #subjects = new Set<Subject>();
  readonly #dials: TokenBucket;
  /** When a leader last became overdue, or the client last moved to another member. */
  #sinceMs = 0;
  /**
   * Counts the new connections since `#sinceMs`, including those that were skipped because no
   * member was available.
   */
  #turn = 0;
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

  add(subject: Subject): void {
    if (this.#subjects.size === 0) this.#restart(tuning.spareAfterMs, 1);
    this.#subjects.add(subject);
  }

  remove(subject: Subject): void {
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
      if (isInDoubt(subject) && subject.watch.endpoint !== endpoint) this.#ask(subject, endpoint);
      subject.onMove();
    }
  }

  /** Called when the renewals of the leader of `subject` have become overdue. */
  suspect(subject: Subject): void {
    this.#subjects.delete(subject);
    this.#subjects.add(subject);
    this.#restart(tuning.pauseMinMs, tuning.pauseSpread);
    this.#ask(subject, this.#spareFor(subject));
  }

  /** A call has failed at the leader that `subject` names. Such failures cause at most one opinion per `pauseMinMs`. */
  leaderFailed(subject: Subject): void {
    if (this.#parts.clock.nowMs() - this.#askedAtMs < tuning.pauseMinMs) return;
    if (!isInDoubt(subject)) this.#ask(subject, this.#spareFor(subject));
  }

  #restart(pauseMs: number, spread: number): void {
    this.#sinceMs = this.#parts.clock.nowMs();
    this.#turn = 0;
    this.#schedule(pauseMs, spread);
  }

  #schedule(pauseMs: number, spread: number): void {
    const { clock, random } = this.#parts;
    this.#cancelRound();
    this.#cancelRound = startPatientTimer(clock, pauseMs * (1 + spread * random()), () => {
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
    // P13.2: searches leave connections behind.
    transport.keepOnly?.(endpoints.standing);
    const subjects = [...this.#subjects].filter(({ watch }) => !watch.isSilent);
    // P13.4: a home that could not take a watch becomes usable without an event, as when its ejection ends.
    for (const each of subjects) if (each.watch.endpoint !== endpoints.home) each.onMove();
    const doubted = subjects.findLast(isInDoubt);
    // P13.4: only the opinion of an election that watches the home can move the home to a node.
    const atHome = subjects.findLast(({ watch }) => watch.endpoint === endpoints.home);
    const subject = doubted ?? atHome ?? subjects.at(-1);
    if (subject === undefined) return;
    const isBusy = this.#open > 0 || nowMs < this.#busyUntilMs;
    const endpoint = isBusy ? undefined : (this.#dialFor(subject, nowMs) ?? this.#upkeep(nowMs));
    this.#ask(subject, endpoint ?? (doubted && this.#spareFor(doubted)));
    // At first, the election that became overdue last gets all new connections. Afterwards the elections take turns.
    if (doubted !== undefined && pauseMs > pauseMinMs) {
      this.#subjects = new Set([doubted, ...this.#subjects]);
    }
  }

  #spareFor({ watch }: Subject): Address | undefined {
    const { clock, endpoints } = this.#parts;
    return endpoints.pick(clock.nowMs(), new Set([watch.endpoint]));
  }

  /**
   * Picks a member that has not been asked yet, because the spare may be cut off too. The third
   * pick of every four is an elector, because all nodes may be cut off. If the node holds an
   * elector's record that there is no leader, an elector is the fourth pick instead, a minute
   * later. Such a record shows that the node still hears the electors, and that the electors'
   * trouble is with etcd.
   */
  #dialFor({ watch }: Subject, nowMs: number): Address | undefined {
    const { endpoints } = this.#parts;
    if (nowMs - watch.leaderlessAtMs < monitorTuning.changeMs) return undefined;
    // P5.10: if earlier trouble has used up the first connections, the seeds' turn must not come minutes later.
    if (nowMs - this.#sinceMs > tuning.seedAfterMs)
      this.#turn = Math.max(this.#turn, firstSeedsTurn);
    const record = watch.answer.carried?.sealed.record;
    // A leader that loses its lease withdraws its record by a renewal without validity.
    const electorsTurn = record?.kind === 'vacancy' || record?.validityMs === 0 ? 3 : 2;
    const isElectorsTurn = this.#turn % 4 === electorsTurn || endpoints.isElector(watch.endpoint);
    // P5.10: the client may reach nobody but its seeds. Their turn comes late, because all clients have the same ones.
    const isSeedsTurn = this.#turn >= firstSeedsTurn && (this.#turn - firstSeedsTurn) % 4 === 0;
    const seed = isSeedsTurn ? endpoints.pickNew(nowMs, 'seed') : undefined;
    const elector = isElectorsTurn ? endpoints.pickNew(nowMs, 'elector') : undefined;
    const endpoint = seed ?? elector ?? endpoints.pickNew(nowMs, 'node');
    if (endpoint !== undefined && !this.#dials.take(nowMs)) return undefined;
    this.#turn++;
    return endpoint;
  }

  /**
   * Picks a member to ask in order to maintain the client's two connections. A request is due if
   * the home and the spare are not the two best members, or if the spare's connection would
   * otherwise be closed as idle.
   */
  #upkeep(nowMs: number): Address | undefined {
    const { endpoints } = this.#parts;
    const { home, standing } = endpoints;
    const nodes = standing.filter((each) => !endpoints.isElector(each));
    const node = nodes.length < 2 ? endpoints.pickNew(nowMs, 'node') : undefined;
    const endpoint = node ?? endpoints.pick(nowMs, new Set(standing.slice(0, 1)));
    if (endpoint === undefined) return undefined;
    const isSettled = endpoints.isConnected(endpoint) && (nodes.length === 0 || nodes[0] === home);
    const pauseMs = isSettled ? Infinity : (nowMs - this.#sinceMs) / 3;
    const isDue = nowMs - this.#askedAtMs >= Math.min(pauseMs, endpointTuning.upkeepMs);
    return isDue ? endpoint : undefined;
  }

  #ask(subject: Subject, endpoint: Address | undefined): void {
    const { clock, endpoints, transport } = this.#parts;
    if (endpoint === undefined) return;
    const askedAtMs = clock.nowMs();
    this.#askedAtMs = askedAtMs;
    this.#open++;
    void subject.ask(endpoint).then(() => {
      const nowMs = clock.nowMs();
      const restMs = Math.min(tuning.pauseMaxMs, tuning.restPerMs * (nowMs - askedAtMs));
      this.#open--;
      this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs + restMs);
      transport.keepOnly?.(endpoints.standing);
    });
  }
}

/**
 * Whether the election needs a second opinion. It needs none if its node is silent, because a
 * silent node is replaced anyway.
 */
function isInDoubt({ watch }: Subject): boolean {
  return watch.isOverdue && !watch.isSilent;
}
