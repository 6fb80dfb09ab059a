/**
 * Holds the watch of one election, and decides when it moves: away from a node that fell silent or has an older
 * record than other members, from an elector to a node, and from a provisional watch (see `NodeWatch.isProvisional`)
 * to a better one. The monitor runs the searches.
 */
import { Backoff, isNewer, type Address } from '@herald/core';
import type { LeaderAnswer } from '@herald/wire';
import type { LeaderCache } from '../leader/leader-cache.ts';
import { NodeWatch } from './node-watch.ts';
import type { DiscoveryParts } from './parts.ts';
import { endStream, type SearchResult } from './search.ts';
import type { WatchedElection } from './second-opinions.ts';
import { monitorTuning as tuning } from '../base/tuning.ts';

/** The callbacks that `Monitor` passes to `WatchKeeper`. */
interface WatchOwner {
  /**
   * Called when the watched node stops or resumes responding, or its watch is closed. `hasFailed` means that the stream
   * ended.
   */
  onChange(hasFailed: boolean): void;
  /** The watch has delivered an answer at least `stableAfterMs` after its first answer. */
  onStable(): void;
  /** The watch may need to move to another member. */
  onMove(): void;
  askForOpinion(endpoint: Address, watched: Address): Promise<SearchResult | undefined>;
}

interface Watched extends WatchedElection {
  readonly watch: NodeWatch;
}

export class WatchKeeper {
  readonly #parts: DiscoveryParts;
  readonly #cache: LeaderCache;
  readonly #owner: WatchOwner;
  readonly #reopenBackoff: Backoff;
  #watchedElection: Watched | undefined;
  #overdueAtMs = -Infinity;
  /** The watch is not opened again before this time. */
  reopenAtMs = 0;
  /** A human-readable reason why the last watch ended or the last search failed. */
  trouble: string | undefined;

  constructor(parts: DiscoveryParts, cache: LeaderCache, owner: WatchOwner) {
    this.#parts = parts;
    this.#cache = cache;
    this.#owner = owner;
    this.#reopenBackoff = new Backoff({ ...tuning.reopen, random: parts.random });
  }

  get watch(): NodeWatch | undefined {
    return this.#watchedElection?.watch;
  }

  /** The watch, unless its node is silent. */
  get responsiveWatch(): NodeWatch | undefined {
    return this.watch?.isSilent === false ? this.watch : undefined;
  }

  /**
   * The member at which the watch should be opened again, or `undefined` if the watch should stay. P13.2, P13.4: a
   * watch moves to the client's preferred member (the home), but not from a node to an elector.
   */
  betterEndpoint(nowMs: number): Address | undefined {
    const { endpoints } = this.#parts;
    const { watch } = this;
    if (watch === undefined) return undefined;
    const { home = watch.endpoint } = endpoints;
    const wouldMoveToElector = endpoints.isElector(home) && endpoints.isNode(watch.endpoint);
    if (watch.endpoint !== home && !wouldMoveToElector && !endpoints.isEjected(home, nowMs))
      return home;
    return watch.isProvisional ? watch.endpoint : undefined;
  }

  /**
   * Called when a search for a watch has ended. Switches to `found`, unless the watched node is responsive and more
   * up to date.
   */
  offer(found: SearchResult | undefined, nowMs: number): void {
    const { responsiveWatch } = this;
    if (
      found !== undefined &&
      (responsiveWatch === undefined || isAsUpToDate(found, responsiveWatch))
    ) {
      this.#switchTo(found, nowMs);
    } else if (found !== undefined) endStream(found);
    this.reopenAtMs = nowMs + this.#reopenBackoff.nextMs();
  }

  /** Reports that a call to the leader failed, so the watched node's record may be outdated or false. */
  leaderFailed(): void {
    if (this.#watchedElection !== undefined)
      this.#parts.opinions.leaderFailed(this.#watchedElection);
  }

  /** @param trouble Why the watch is closed; `undefined` if the node is not at fault. */
  leave(trouble?: string): void {
    if (this.#watchedElection !== undefined) this.#drop(this.#watchedElection, trouble);
    this.#watchedElection = undefined;
  }

  #drop(watchedElection: Watched, trouble: string | undefined): void {
    this.#parts.opinions.remove(watchedElection);
    watchedElection.watch.leave();
    if (trouble !== undefined) this.trouble = `${watchedElection.watch.endpoint}: ${trouble}`;
  }

  #switchTo(found: SearchResult, nowMs: number): void {
    const { endpoints, opinions } = this.#parts;
    const former = this.#watchedElection;
    const isReopened = this.responsiveWatch !== undefined;
    this.#watchedElection = this.#open(found);
    opinions.add(this.#watchedElection);
    if (former !== undefined) this.#drop(former, isReopened ? undefined : 'fell silent');
    // Reset the back-off, unless a reopened watch needs reopening again (`isProvisional`).
    if (!isReopened || !this.#watchedElection.watch.isProvisional) this.#reopenBackoff.reset();
    if (isReopened) return;
    const silentEndpoint = former?.watch.endpoint;
    if (silentEndpoint !== undefined && silentEndpoint !== found.endpoint)
      endpoints.failed(silentEndpoint, nowMs);
    opinions.moveTo(found.endpoint);
  }

  #open(found: SearchResult): Watched {
    const { clock, endpoints, opinions } = this.#parts;
    const owner = this.#owner;
    const watch = new NodeWatch(this.#parts, this.#cache, found, {
      onSilenceChanged: () => owner.onChange(false),
      onStable: () => owner.onStable(),
      onOverdue: () => {
        const nowMs = clock.nowMs();
        if (nowMs - this.#overdueAtMs >= tuning.sameIncidentMs) opinions.suspect(watchedElection);
        this.#overdueAtMs = nowMs;
      },
      onEnd: (trouble) => {
        endpoints.failed(watch.endpoint, clock.nowMs());
        this.leave(trouble);
        owner.onChange(true);
      },
    });
    const watchedElection: Watched = {
      watch,
      ask: (endpoint) => this.#crossCheck(watch, endpoint),
      onMove: () => owner.onMove(),
    };
    return watchedElection;
  }

  async #crossCheck(watch: NodeWatch, other: Address): Promise<void> {
    const { endpoints, opinions } = this.#parts;
    const found = await this.#owner.askForOpinion(other, watch.endpoint);
    if (found === undefined || found.endpoint === watch.endpoint || watch !== this.responsiveWatch)
      return;
    const canMoveToNode =
      endpoints.isElector(watch.endpoint) && !endpoints.isElector(found.endpoint);
    if (watch.isOverdue && hasNewerRecord(found.answer, watch.answer)) {
      this.leave('others know more');
      opinions.moveTo(found.endpoint);
      this.#owner.onChange(false);
    } else if (canMoveToNode && isAsUpToDate(found, watch)) {
      opinions.moveTo(found.endpoint);
    }
  }
}

function hasNewerRecord({ carried }: LeaderAnswer, other: LeaderAnswer): boolean {
  const version = carried?.sealed.record.version;
  return version !== undefined && isNewer(version, other.carried?.sealed.record.version);
}

/**
 * Whether a member is as up to date as the watched one. Renewals are ignored, because they always reach a node
 * slightly later than an elector.
 */
function isAsUpToDate({ answer, isBehind }: SearchResult, watch: NodeWatch): boolean {
  return !isBehind && (answer.status === 'current' || watch.answer.status !== 'current');
}
