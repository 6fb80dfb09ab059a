/**
 * One hedged search for the leader, which all pending calls share. It decides when another node is asked as well, and
 * which redirect is followed. It ends with the first answer that is not behind, or when no further member is worth
 * asking right now. The monitor decides when to search again.
 *
 * Rule P5.1: A client follows a bounded number of redirects, and only towards a newer record than its own.
 */
import { isBehind, type Address, type ElectionName, type Version } from '@herald/core';
import type { LeaderAnswer } from '@herald/wire';
import { abort, onAbort } from '@herald/wire/wait';
import { transitMs, type LeaderCache } from '../leader/leader-cache.ts';
import { AttemptLog } from '../base/attempts.ts';
import { ask, type RequestResult } from '../call/question.ts';
import { startStallTolerantTimer, type CancelTimer } from '../base/clock.ts';
import { HeraldClientError } from '../errors.ts';
import type { DiscoveryParts } from './parts.ts';
import { clientLimits, endpointTuning, delayTuning } from '../base/tuning.ts';

export interface SearchPlan {
  readonly election: ElectionName;
  /** With `watch`, the node that answers keeps sending updates on the stream in `SearchResult`. */
  readonly how: 'lookup' | 'watch';
  /**
   * The newest version that the client knows, or that a call waits for. A node that holds an older
   * version answers *behind*.
   */
  readonly minVersion: Version | undefined;
  /** How many redirects the search may still follow. */
  readonly redirectsMax: number;
  /**
   * The most extra members to ask when earlier ones are slow, overloaded or out of date. Retries after a failure do not
   * count.
   */
  readonly hedgesMax: number;
  /** The member to ask first. Default: the best one. */
  readonly first?: Address | undefined;
  /** A member that is asked only if all others have failed. */
  readonly avoid?: Address | undefined;
  /** When the current series of unanswered requests began, which may be in an earlier search. */
  readonly sinceMs: number;
  /** The shortest time limit among the pending calls. */
  readonly timeoutMs: number;
}

/** One request, which continues as a stream if it is a watch. */
export interface Stream {
  readonly endpoint: Address;
  readonly controller: AbortController;
  /** True for a background retry of a seed. The search neither waits for such a request nor reacts if it fails. */
  readonly isRetry: boolean;
  answers?: AsyncIterator<LeaderAnswer>;
}

/** The answer that a search ends with. */
export interface SearchResult extends Stream {
  readonly answer: LeaderAnswer;
  /** The member's record is older than the one that the client has or needs. */
  readonly isBehind: boolean;
  readonly roundTripMs: number;
  /**
   * The usual round trip to the member, as measured before this request; 0 if there was no
   * measurement.
   */
  readonly usualRoundTripMs: number;
  readonly receivedAtMs: number;
}

export class Search {
  readonly log: AttemptLog;
  /** How long the client should send no request, because several members are busy. */
  pushbackMs = 0;
  readonly #parts: DiscoveryParts;
  readonly #cache: LeaderCache;
  readonly #plan: SearchPlan;
  readonly #asked: Address[] = [];
  /** The pending requests, oldest first. */
  readonly #open = new Set<Stream>();
  #hedgesLeft: number;
  /**
   * The first out-of-date answer. If no better one arrives, the client watches its sender and waits for that member to
   * catch up.
   */
  #behind: SearchResult | undefined;
  #isCheckingRedirect = false;
  #cancelHedge: CancelTimer = () => undefined;
  #cancelRetry: CancelTimer = () => undefined;
  #resolve: ((found: SearchResult | undefined) => void) | undefined;

  constructor(parts: DiscoveryParts, cache: LeaderCache, plan: SearchPlan) {
    this.#parts = parts;
    this.#cache = cache;
    this.#plan = plan;
    this.#hedgesLeft = plan.hedgesMax;
    this.log = new AttemptLog(parts.hooks.onAttempt);
  }

  /** @returns `undefined` if nobody gave an acceptable answer. */
  run(): Promise<SearchResult | undefined> {
    this.#parts.counters.lookups++;
    return new Promise((resolve) => {
      this.#resolve = resolve;
      if (this.#plan.hedgesMax === Infinity) this.#retrySeeds();
      const first = this.#plan.first ?? this.#seedAfterFailure() ?? this.#pick();
      if (first === undefined) this.#finish(undefined);
      else this.#ask(first);
    });
  }

  /** Ends the search without counting a failure against any member. */
  abort(): void {
    this.#finish(undefined);
  }

  #pick(exclude: readonly Address[] = this.#asked): Address | undefined {
    const { clock, endpoints } = this.#parts;
    const unanswered = this.#behind === undefined ? this.#asked.length : 0;
    return endpoints.pick(clock.nowMs(), new Set(exclude), this.#plan.avoid, unanswered);
  }

  /** If the previous search reached no member, picks a seed to try first, ahead of the other failed members. */
  #seedAfterFailure(): Address | undefined {
    const { clock, endpoints, adaptiveDelays } = this.#parts;
    return adaptiveDelays.failedSearch && endpoints.pickSeedToRetry(clock.nowMs());
  }

  /**
   * Periodically retries the seeds while requests to other members are pending. Other members may be unroutable or
   * gone for good, whereas a failed seed usually comes back.
   */
  #retrySeeds(): void {
    const { clock, endpoints } = this.#parts;
    this.#cancelRetry = clock.startTimer(endpointTuning.seedRetryMs / 3, () => {
      this.#retrySeeds();
      const open = new Set(Array.from(this.#open, ({ endpoint }) => endpoint));
      const seed = endpoints.pickSeedToRetry(clock.nowMs(), open, this.#behind === undefined);
      if (seed !== undefined) this.#send(seed, true);
    });
  }

  #ask(endpoint: Address): void {
    this.#asked.push(endpoint);
    this.#send(endpoint, false);
    this.#armHedge(endpoint);
  }

  #send(endpoint: Address, isRetry: boolean): void {
    const { clock, counters, adaptiveDelays } = this.#parts;
    const stream: Stream = { endpoint, isRetry, controller: new AbortController() };
    counters.asks++;
    this.#open.add(stream);
    void ask({
      clock,
      endpoint,
      what: 'lookup',
      timeoutMs: adaptiveDelays.openTimeoutMs,
      signal: stream.controller.signal,
      outcomeOnAbort: 'cancelled',
      log: this.log,
      ask: ({ signal }) => this.#firstAnswer(stream, signal),
      outcomeOf: (answer) => (this.#isBehind(answer) ? 'behind' : answer.status),
    }).then((end) => {
      if (this.#open.has(stream)) this.#handleResult(stream, end);
    });
  }

  /** @throws HeraldClientError if the record in the answer is rejected. */
  async #firstAnswer(stream: Stream, signal: AbortSignal): Promise<LeaderAnswer> {
    const { counters, transport } = this.#parts;
    const { election, how, minVersion } = this.#plan;
    const { controller, endpoint } = stream;
    const request = { election, minVersion };
    let answer: LeaderAnswer;
    if (how === 'lookup') {
      answer = await transport.lookup(endpoint, request, { signal });
    } else {
      counters.watches++;
      // The stream stays open after its first answer. It is aborted here if that answer does not
      // arrive in time.
      onAbort(signal, () => {
        abort(controller);
      });
      const call = { signal: controller.signal };
      const watch = transport.watch(endpoint, { ...request, includeRenewals: true }, call);
      stream.answers = watch[Symbol.asyncIterator]();
      const step = await stream.answers.next();
      if (step.done === true) throw new HeraldClientError('UNREACHABLE', 'the watch ended');
      answer = step.value;
    }
    const objection = answer.carried && this.#cache.objectionTo(answer.carried.sealed);
    if (objection === undefined) return answer;
    const code = objection.outcome === 'untrusted' ? 'UNTRUSTED' : 'REJECTED';
    throw new HeraldClientError(code, objection.detail);
  }

  #isBehind({ behind, carried }: LeaderAnswer): boolean {
    const known = this.#cache.known?.sealed.record.version;
    return behind || isBehind(carried?.sealed.record.version, known);
  }

  #handleResult(stream: Stream, end: RequestResult<LeaderAnswer>): void {
    const { clock, endpoints } = this.#parts;
    const { endpoint } = stream;
    const receivedAtMs = clock.nowMs();
    const slowerStreams = [...this.#open].slice(0, [...this.#open].indexOf(stream));
    this.#open.delete(stream);
    if (end.kind === 'failed') {
      endStream(stream);
      endpoints.failed(endpoint, receivedAtMs, end.error.retryAfterMs);
      if (!stream.isRetry) this.#afterFailure(end.error.retryAfterMs);
      return;
    }
    const { answer, roundTripMs } = end;
    const { carried, nodeId } = answer;
    const usualRoundTripMs = endpoints.roundTripMs(endpoint);
    const isBehind = this.#isBehind(answer);
    const found = { ...stream, answer, isBehind, roundTripMs, usualRoundTripMs, receivedAtMs };
    endpoints.answered(endpoint, roundTripMs);
    if (carried !== undefined) {
      const source = { endpoint, nodeId, via: this.#plan.how };
      const inTransitMs = transitMs(roundTripMs, usualRoundTripMs);
      this.#cache.observe({ carried, receivedAtMs, transitMs: inTransitMs, source });
    }
    if (this.#resolve === undefined) {
      // A listener of the leader cache has closed the client during `observe`.
      endStream(stream);
    } else if (isBehind) {
      if (this.#behind === undefined) this.#behind = found;
      else endStream(stream);
      void this.#followRedirect(endpoint, answer.ask);
    } else {
      // Mark the slower members as failed, so that later searches avoid them.
      for (const slow of slowerStreams) endpoints.failed(slow.endpoint, receivedAtMs);
      this.#finish(found);
    }
  }

  #afterFailure(retryAfterMs: number): void {
    if (retryAfterMs === 0) {
      this.#askNextOrFinish(true);
    } else if (this.#asked.length === 1) {
      this.#askNextOrFinish(this.#hedgesLeft > 0);
    } else {
      // P13.3: if the second member is busy too, a third connection would only add to the load.
      this.pushbackMs = Math.min(retryAfterMs, delayTuning.pushbackMaxMs);
      this.#cancelHedge();
      this.#askNextOrFinish(false);
    }
  }

  /**
   * Follows a redirect from an out-of-date member, if the target belongs to the cluster and the redirect limit allows
   * it.
   */
  async #followRedirect(
    redirectedBy: Address,
    suggestedAddresses: readonly Address[],
  ): Promise<void> {
    const { clock, counters, endpoints, lists, adaptiveDelays, targets } = this.#parts;
    const canRedirectTo = (address: Address): boolean =>
      this.#isBelowRequestLimit &&
      this.log.redirects < this.#plan.redirectsMax &&
      !this.#asked.includes(address);
    const redirectTargets = suggestedAddresses
      .flatMap((address) => targets.routeTo(address) ?? [])
      .filter(canRedirectTo);
    const redirectTarget =
      redirectTargets.find((address) => endpoints.isConnected(address)) ??
      redirectTargets.find((address) => targets.mayAsk(address)) ??
      redirectTargets[0];
    if (redirectTarget !== undefined && !targets.mayAsk(redirectTarget)) {
      this.#isCheckingRedirect = true;
      await lists.checkMembership(redirectTarget, redirectedBy);
      this.#isCheckingRedirect = false;
      if (this.#resolve === undefined) return;
    }
    const mayConnect = (address: Address): boolean =>
      endpoints.isConnected(address) || adaptiveDelays.redirectDials.take(clock.nowMs());
    if (
      redirectTarget === undefined ||
      !targets.mayAsk(redirectTarget) ||
      !canRedirectTo(redirectTarget) ||
      !mayConnect(redirectTarget)
    ) {
      this.#askNextOrFinish(this.#hedgesLeft > 0 && this.#asked.length === 1);
      return;
    }
    this.log.redirects++;
    counters.redirects++;
    this.#ask(redirectTarget);
  }

  get #isBelowRequestLimit(): boolean {
    return this.#asked.length < clientLimits.asksPerSearchMax;
  }

  /**
   * Asks the next member after an unusable answer, or ends the search. Recently failed members are left for the next
   * search.
   */
  #askNextOrFinish(mayAskAnother: boolean): void {
    const { clock, endpoints } = this.#parts;
    const next = mayAskAnother && this.#isBelowRequestLimit ? this.#pick() : undefined;
    const isWaiting = this.#isCheckingRedirect || [...this.#open].some(({ isRetry }) => !isRetry);
    if (next !== undefined && !endpoints.isEjected(next, clock.nowMs())) this.#askExtra(next);
    else if (!isWaiting) this.#finish(this.#behind);
  }

  /**
   * Schedules the next hedge: a request to one more member, while the earlier requests stay open.
   * If all members have been asked, one of them is asked again, because a request can get lost.
   */
  #armHedge(asked: Address): void {
    const { clock, counters, delays, endpoints, adaptiveDelays } = this.#parts;
    this.#cancelHedge();
    if (this.#hedgesLeft === 0 || !this.#isBelowRequestLimit) return;
    const nowMs = clock.nowMs();
    const { sinceMs, timeoutMs } = this.#plan;
    const waitedMs = nowMs - sinceMs;
    const roundTripMs = endpoints.isConnected(asked) ? endpoints.roundTripMs(asked) : undefined;
    const hedge = (): void => {
      const next = this.#pick() ?? this.#pick([]);
      if (next === undefined) return;
      this.#hedgesLeft--;
      counters.hedges++;
      this.#askExtra(next);
    };
    const hedgeMs = adaptiveDelays.hedgeDelayMs({ roundTripMs, timeoutMs, waitedMs }, nowMs);
    const isAtConcurrencyLimit =
      this.#open.size >= clientLimits.asksAtOnceMax || this.#open.size >= endpoints.size;
    const overdueMs = isAtConcurrencyLimit ? delays.attemptTimeoutMs + waitedMs / 2 : 0;
    this.#cancelHedge = startStallTolerantTimer(clock, Math.max(hedgeMs, overdueMs), hedge);
  }

  #askExtra(endpoint: Address): void {
    this.log.retries++;
    this.#parts.counters.retries++;
    this.#ask(endpoint);
  }

  #finish(found: SearchResult | undefined): void {
    this.#cancelHedge();
    this.#cancelRetry();
    for (const stream of this.#open) endStream(stream);
    this.#open.clear();
    if (this.#behind !== undefined && this.#behind !== found) endStream(this.#behind);
    this.#behind = undefined;
    this.#resolve?.(found);
    this.#resolve = undefined;
  }
}

/** Ends a request and its stream, because an unread stream does not free its resources by itself. */
export function endStream({ answers, controller }: Stream): void {
  abort(controller);
  void answers?.return?.();
}
