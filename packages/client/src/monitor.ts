/**
 * Keeps the belief of one election up to date: while calls are made, ONE watch to one node feeds it. Decides which
 * nodes are asked, and when the watched one is left for another. However many calls wait, there is one search at a time,
 * and one pause between two (`search-pace.ts`), which calls that arrive later have to wait for as well.
 *
 *   nothing to watch ──search──► watching ──silent: search beside it─────────► the first that answers
 *       ▲    ▲                    │    │
 *       │    └──ended, lied───────┘    └──no leader, or no renewals: ask others─► left, if others know more
 *       └──nobody asked for a while
 */
import type { ElectionName } from '@herald/core';
import { afterSearch } from './after-search.ts';
import { shortfall } from './belief.ts';
import type { Belief, KnownRecord } from './belief.ts';
import type { AttemptLog } from './attempts.ts';
import type { PendingCall } from './call.ts';
import { Demand } from './demand.ts';
import { NodeWatch } from './node-watch.ts';
import type { ClientParts } from './parts.ts';
import { endStream, Search } from './search.ts';
import type { OpenWatch, SearchOutcome } from './search.ts';
import { SearchPace } from './search-pace.ts';

/** One election that a client follows. */
export interface Followed {
  readonly name: ElectionName;
  readonly parts: ClientParts;
  readonly belief: Belief;
  readonly monitor: Monitor;
}

export class Monitor {
  readonly #election: ElectionName;
  readonly #parts: ClientParts;
  readonly #belief: Belief;
  readonly #demand = new Demand();
  readonly #pace: SearchPace;
  #watch: NodeWatch | undefined;
  #search: Search | undefined;
  /** What the last search did; calls that arrive during the back-off after it have that in common. */
  #lastLog: AttemptLog | undefined;
  #isRunning = false;
  #running: Promise<void> | undefined;
  #avoid: ReadonlySet<string> = new Set();
  /** Nobody could be watched: the next search asks for a single answer, which a node with too many watches gives. */
  #hasFailedToWatch = false;
  #trouble: string | undefined;

  constructor(election: ElectionName, parts: ClientParts, belief: Belief) {
    this.#election = election;
    this.#parts = parts;
    this.#belief = belief;
    this.#pace = new SearchPace(parts);
    belief.onChange(() => {
      this.#answerCalls();
    });
  }

  /** Pending calls. */
  get waiting(): number {
    return this.#demand.waiting;
  }

  /** Why nothing is known, or why the last node was left; for people. */
  get trouble(): string | undefined {
    const last = this.#lastLog?.attempts.findLast(({ outcome }) => outcome === 'unknown');
    if (last === undefined || this.#belief.known !== undefined) return this.#trouble;
    return `${last.endpoint}: has not heard of election ${this.#election}`;
  }

  /** Keeps the belief up to date for a while, because a call was made. */
  keepFresh(nowMs: number): void {
    this.#demand.addQuestion(nowMs);
    if (!this.#isRunning) this.#start();
  }

  /**
   * Keeps what is known up to date until the returned function is called.
   *
   * @returns To be called once.
   */
  follow(): () => void {
    const release = this.#demand.addFollower();
    this.#start();
    return () => {
      release();
      this.#pace.wake();
    };
  }

  /**
   * Waits for a record that meets the call's requirement: one that is newer than what is known, or what a search finds
   * that ends after this moment. While there is a back-off, because the last search brought nothing, what is known is
   * good enough: a record within its validity is not withheld because nodes are in trouble.
   *
   * @returns `undefined` when the call ended first.
   */
  wait(call: PendingCall): Promise<KnownRecord | undefined> {
    const nowMs = this.#parts.clock.nowMs();
    if (call.endReason !== undefined) return Promise.resolve(undefined);
    if (nowMs < this.#pace.pausedUntilMs) {
      const { known } = this.#belief;
      if (shortfall(known, call.requirement, nowMs) === undefined) return Promise.resolve(known);
      // What the last search found is what this call has to wait for: it counts as asked with it.
      if (this.#lastLog !== undefined && call.log.attempts.length === 0)
        call.log.append(this.#lastLog);
    }
    const found = this.#demand.wait(call, () => {
      // What the search under way has done so far belongs to the call, too.
      if (this.#search !== undefined) call.log.append(this.#search.log);
    });
    this.keepFresh(nowMs);
    this.#pace.wake();
    return found;
  }

  /** Adds to `log` what the last search did, and what the one under way has done so far. */
  copySearchesTo(log: AttemptLog): void {
    for (const each of [this.#lastLog, this.#search?.log]) if (each !== undefined) log.append(each);
  }

  /** The answer of `endpoint` was of no use: the next search prefers others. */
  avoidNext(endpoint: string): void {
    this.#avoid = new Set([endpoint]);
  }

  /** Resolves when nothing is asked any longer, after the client's closing signal has ended all calls and readers. */
  async stopped(): Promise<void> {
    this.#search?.abort();
    this.#pace.wake();
    await this.#running;
  }

  #start(): void {
    if (this.#isRunning || this.#parts.closing.aborted) return;
    this.#isRunning = true;
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    const { clock, closing } = this.#parts;
    while (!closing.aborted) {
      const nowMs = clock.nowMs();
      const leftMs = this.#demand.endsAtMs - nowMs;
      if (leftMs <= 0) break;
      const pauseMs = Math.min(leftMs, this.#nextSearchAtMs() - nowMs);
      if (pauseMs <= 0) await this.#searchNodes();
      else await this.#pace.sleep(pauseMs);
    }
    this.#isRunning = false;
    this.#leaveNode();
  }

  #nextSearchAtMs(): number {
    const watch = this.#watch;
    const isDue = watch === undefined || this.#demand.waiting > 0;
    return Math.max(isDue ? 0 : watch.healthyUntilMs, this.#pace.pausedUntilMs);
  }

  async #searchNodes(): Promise<void> {
    const watch = this.#watch;
    const node = watch?.stateAt(this.#parts.clock.nowMs());
    const isWatching = node?.isSilent === false;
    const how = isWatching || this.#hasFailedToWatch ? 'lookup' : 'watch';
    const search = new Search(this.#parts, this.#belief, {
      election: this.#election,
      how,
      minVersion: this.#demand.minVersion(this.#belief),
      redirectsMax: this.#demand.redirectsLeft(),
      // A healthy node may well be asked: its connection stands.
      avoid:
        watch === undefined || node?.isHealthy === true
          ? this.#avoid
          : new Set([...this.#avoid, watch.endpoint]),
    });
    this.#search = search;
    const outcome = await search.run();
    this.#search = undefined;
    this.#hasFailedToWatch = how === 'watch' && outcome === 'failed';
    this.#lastLog = search.log;
    this.#demand.shareLog(search.log);
    const useless = search.log.attempts.findLast(({ detail }) => detail !== undefined);
    if (useless !== undefined) this.#trouble = `${useless.endpoint}: ${String(useless.detail)}`;
    if (search.watch !== undefined) this.#switchTo(search.watch);
    this.#answerCalls();
    this.#parts.lists.refreshIfDue(search.leaderNamedBy, search.unlistedNamedBy);
    this.#schedule(search, outcome);
  }

  /** Decides when nodes are asked again, and which of them rather not. */
  #schedule({ asked }: Search, outcome: SearchOutcome): void {
    const { clock, endpoints } = this.#parts;
    const nowMs = clock.nowMs();
    const hasSucceeded = outcome === 'leader' && this.#demand.waiting === 0;
    const known = this.#belief.known?.sealed.record.version;
    this.#pace.resume(nowMs);
    this.#avoid = asked;
    switch (afterSearch(this.#watch?.stateAt(nowMs), known, hasSucceeded)) {
      case 'back-off':
        this.#pace.backOff(nowMs, endpoints.pushbackMs(nowMs));
        break;
      case 'leave-node':
        this.#leaveNode('others know more');
        break;
      case 'watch':
        this.#avoid = new Set();
        break;
      case 'ask-seldom':
        this.#pace.slowDown(nowMs);
    }
  }

  /** Goes on with `found`, unless the node watched so far has spoken again meanwhile. */
  #switchTo(found: OpenWatch): void {
    const { clock, endpoints } = this.#parts;
    const nowMs = clock.nowMs();
    const before = this.#watch;
    if (before?.stateAt(nowMs).isSilent === false) {
      before.extendPatience();
      endStream(found);
      return;
    }
    if (before !== undefined) endpoints.failed(before.endpoint, nowMs);
    this.#leaveNode('fell silent');
    this.#watch = new NodeWatch(this.#parts, this.#belief, found);
    void this.#read(this.#watch);
  }

  async #read(watch: NodeWatch): Promise<void> {
    const trouble = await watch.read(() => {
      if (watch.isStable) this.#pace.resetBackoff();
      // It may have lost its leader: sooner than the loop expects.
      this.#pace.wake();
    });
    if (this.#watch !== watch) return;
    const nowMs = this.#parts.clock.nowMs();
    this.#parts.endpoints.failed(watch.endpoint, nowMs);
    this.#leaveNode(trouble);
    this.#pace.backOff(nowMs);
    this.#pace.wake();
  }

  /** @param trouble Why the node is left; `undefined`: nobody asks any longer. */
  #leaveNode(trouble?: string): void {
    const watch = this.#watch;
    if (watch === undefined) return;
    this.#watch = undefined;
    watch.leave();
    if (trouble === undefined) return;
    this.#trouble = `${watch.endpoint}: ${trouble}`;
    this.#avoid = new Set([watch.endpoint]);
  }

  /** Lets those go whose requirement is met. */
  #answerCalls(): void {
    this.#demand.answerCalls(this.#belief.known, this.#parts.clock.nowMs());
  }
}
