/**
 * One hedged question to the nodes: who leads? Decides whom to ask, when a second node is asked as well, which hint is
 * followed, and when there is an answer. All calls that wait share it. It ends with the first answer that tells
 * something, or when asking on at once makes no sense; the monitor decides when to try again.
 */
import { isBehind, LinkClock } from '@herald/core';
import type { Address, ElectionName, Version } from '@herald/core';
import type { LeaderAnswer } from '@herald/wire';
import { transitMs } from './belief.ts';
import type { Belief } from './belief.ts';
import { AttemptLog } from './attempts.ts';
import { ask } from './question.ts';
import type { QuestionEnd } from './question.ts';
import type { CancelTimer } from './clock.ts';
import { HeraldClientError } from './errors.ts';
import { abort, onAbort } from './on-abort.ts';
import type { ClientParts } from './parts.ts';
import { clientLimits } from './tuning.ts';

export interface SearchPlan {
  readonly election: ElectionName;
  /** `watch`: the node that answers goes on telling; its stream is `watch` when the search is over. */
  readonly how: 'lookup' | 'watch';
  /** The newest version that is known or hinted at; a node that holds an older one answers *behind*. */
  readonly minVersion: Version | undefined;
  /** Hints that may still be followed. */
  readonly redirectsMax: number;
  /** Endpoints that are asked only if there is nobody else. */
  readonly avoid: ReadonlySet<string>;
}

/**
 * - `leader`: a node that is not behind names a leader.
 * - `no-leader`: a node that is not behind knows none, or one whose record has expired.
 * - `behind`: all that answered know less than the client.
 * - `failed`: nobody answered.
 */
export type SearchOutcome = 'leader' | 'no-leader' | 'behind' | 'failed';

/** The stream of a node that is watched. */
export interface WatchStream {
  readonly endpoint: Address;
  readonly controller: AbortController;
  answers?: AsyncIterator<LeaderAnswer>;
}

/** A watch that has brought its first answer. */
export interface OpenWatch extends Required<WatchStream> {
  /** Tells how long later answers were on their way. */
  readonly linkClock: LinkClock;
  readonly first: LeaderAnswer;
}

export class Search {
  readonly log: AttemptLog;
  readonly asked = new Set<Address>();
  /** The node that named the leader. */
  leaderNamedBy: Address | undefined;
  /** A node whose hint is not on the list of members. */
  unlistedNamedBy: Address | undefined;
  watch: OpenWatch | undefined;
  readonly #parts: ClientParts;
  readonly #belief: Belief;
  readonly #plan: SearchPlan;
  /** Those that are asked now, and since when. */
  readonly #open = new Map<WatchStream, number>();
  #isAnswered = false;
  #cancelHedge: CancelTimer = () => undefined;
  #resolve: ((outcome: SearchOutcome) => void) | undefined;

  constructor(parts: ClientParts, belief: Belief, plan: SearchPlan) {
    this.#parts = parts;
    this.#belief = belief;
    this.#plan = plan;
    this.log = new AttemptLog(parts.hooks.onAttempt);
  }

  run(): Promise<SearchOutcome> {
    this.#parts.counters.lookups++;
    return new Promise((resolve) => {
      this.#resolve = resolve;
      const first = this.#pick(this.#plan.avoid);
      if (first === undefined) this.#finish('failed');
      else this.#ask(first);
    });
  }

  /** Ends the search without blame on anybody. */
  abort(): void {
    this.#finish('failed', false);
  }

  #pick(avoid?: ReadonlySet<string>): Address | undefined {
    const { clock, endpoints } = this.#parts;
    const preferSeeds = this.asked.size > 0 && !this.#isAnswered;
    return endpoints.pick(clock.nowMs(), this.asked, avoid, preferSeeds);
  }

  #ask(endpoint: Address): void {
    const { clock, counters, delays } = this.#parts;
    const stream: WatchStream = { endpoint, controller: new AbortController() };
    counters.asks++;
    this.asked.add(endpoint);
    this.#open.set(stream, clock.nowMs());
    this.#armHedge();
    void ask({
      clock,
      endpoint,
      what: 'lookup',
      timeoutMs: delays.attemptTimeoutMs,
      signal: stream.controller.signal,
      whenEnded: 'cancelled',
      log: this.log,
      ask: ({ signal }) => this.#firstAnswer(stream, signal),
      judge: (answer) => (this.#isBehind(answer) ? 'behind' : answer.status),
    }).then((end) => {
      if (this.#open.delete(stream)) this.#conclude(stream, end);
    });
  }

  /** @throws HeraldClientError when the record that it carries is not acceptable. */
  async #firstAnswer(stream: WatchStream, signal: AbortSignal): Promise<LeaderAnswer> {
    const { counters, transport } = this.#parts;
    const { election, how, minVersion } = this.#plan;
    const { controller, endpoint } = stream;
    const request = { election, minVersion };
    let answer: LeaderAnswer;
    if (how === 'lookup') {
      answer = await transport.lookup(endpoint, request, { signal });
    } else {
      counters.watches++;
      // The stream outlives this question, unless its time is up.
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
    const objection = answer.carried && this.#belief.objectionTo(answer.carried.sealed);
    if (objection === undefined) return answer;
    const code = objection.outcome === 'untrusted' ? 'UNTRUSTED' : 'REJECTED';
    throw new HeraldClientError(code, objection.detail);
  }

  #isBehind({ behind, carried }: LeaderAnswer): boolean {
    const known = this.#belief.known?.sealed.record.version;
    return behind || isBehind(carried?.sealed.record.version, known);
  }

  #conclude(stream: WatchStream, end: QuestionEnd<LeaderAnswer>): void {
    const { clock, endpoints } = this.#parts;
    const { endpoint } = stream;
    const nowMs = clock.nowMs();
    if (end.kind === 'failed') {
      endStream(stream);
      endpoints.failed(endpoint, nowMs, end.error.retryAfterMs);
      this.#tryAnother();
      return;
    }
    const { answer, roundTripMs } = end;
    const { carried, nodeId, status } = answer;
    const isBehind = this.#isBehind(answer);
    const usualMs = endpoints.roundTripMs(endpoint);
    const onItsWayMs = transitMs(roundTripMs, usualMs);
    endpoints.answered(endpoint, roundTripMs);
    this.#isAnswered = true;
    if (isBehind) {
      endStream(stream);
    } else if (stream.answers !== undefined) {
      // The first answer may have waited, too. Later ones are compared with when it should have come.
      const linkClock = new LinkClock();
      linkClock.delayMs(answer.sentAtMs, nowMs - (onItsWayMs - usualMs / 2));
      const { answers, controller } = stream;
      this.watch = { endpoint, controller, answers, linkClock, first: answer };
    }
    if (carried !== undefined) {
      const source = { endpoint, nodeId, via: this.#plan.how };
      this.#belief.observe({ carried, receivedAtMs: nowMs, transitMs: onItsWayMs, source });
    }
    if (isBehind) {
      this.#follow(endpoint, answer.ask);
    } else if (status === 'current') {
      endpoints.prefer(endpoint);
      this.leaderNamedBy = endpoint;
      this.#finish('leader');
    } else {
      this.#finish('no-leader');
    }
  }

  /** Goes where a node that is behind says, unless it was asked already or hints are used up. */
  #follow(adviser: Address, named: readonly Address[]): void {
    const { counters, targets } = this.#parts;
    const hints = named.filter((address) => targets.mayAsk(address));
    if (hints.length < named.length) this.unlistedNamedBy = adviser;
    const target = hints.find((address) => !this.asked.has(address));
    const hasRoom = this.asked.size < clientLimits.asksPerSearchMax;
    if (target === undefined || !hasRoom || this.log.redirects >= this.#plan.redirectsMax) {
      this.#tryAnother();
      return;
    }
    this.log.redirects++;
    counters.redirects++;
    this.#ask(target);
  }

  /** After a question that brought nothing: the open ones are waited for, else one more is asked. */
  #tryAnother(): void {
    if (this.#open.size > 0) return;
    if (!this.#askExtra()) this.#finish(this.#isAnswered ? 'behind' : 'failed');
  }

  #armHedge(): void {
    const { clock, counters, delays } = this.#parts;
    this.#cancelHedge();
    if (this.#open.size >= clientLimits.asksAtOnceMax) return;
    this.#cancelHedge = clock.startTimer(delays.hedgeDelayMs, () => {
      if (this.#askExtra()) counters.hedges++;
    });
  }

  /** Asks one more endpoint, if there is one, and the budget allows it. */
  #askExtra(): boolean {
    const { budget, clock, counters } = this.#parts;
    if (this.asked.size >= clientLimits.asksPerSearchMax) return false;
    const endpoint = this.#pick();
    if (endpoint === undefined || !budget.trySpend(clock.nowMs())) return false;
    this.log.retries++;
    counters.retries++;
    this.#ask(endpoint);
    return true;
  }

  #finish(outcome: SearchOutcome, blameSlow = true): void {
    const { budget, clock, delays, endpoints } = this.#parts;
    const nowMs = clock.nowMs();
    this.#cancelHedge();
    for (const [stream, askedAtMs] of this.#open) {
      endStream(stream);
      // It made us hedge and was overtaken: it costs that once, not in every search.
      const isSlow = nowMs - askedAtMs >= delays.hedgeDelayMs;
      if (blameSlow && isSlow) endpoints.failed(stream.endpoint, nowMs);
    }
    this.#open.clear();
    if (outcome === 'leader') budget.earn();
    this.#resolve?.(outcome);
  }
}

/** Ends a question, and the stream of a watch: a stream that nobody reads frees nothing by itself. */
export function endStream({ answers, controller }: WatchStream): void {
  abort(controller);
  void answers?.return?.();
}
