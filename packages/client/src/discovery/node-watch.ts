/**
 * Watches one node, passes its records to `LeaderCache`, and distinguishes two faults. A node repeats its answer
 * every second, so it is *silent* only if it or the network hangs. Its leader is *overdue* if renewals are missing,
 * because the node is cut off or nobody leads. That alone is no reason to leave the node, or all clients would move at
 * once when a leader dies.
 */
import {
  isBehind,
  isNewer,
  jittered,
  LinkClock,
  messageOf,
  type Address,
  type Version,
} from '@herald/core';
import type { LeaderAnswer } from '@herald/wire';
import type { Attempt } from '../base/attempts.ts';
import type { LeaderCache } from '../leader/leader-cache.ts';
import { startStallTolerantTimer, type CancelTimer } from '../base/clock.ts';
import type { DiscoveryParts } from './parts.ts';
import { endStream, type SearchResult } from './search.ts';
import { monitorTuning as tuning } from '../base/tuning.ts';

interface WatchListener {
  /** `isSilent` has changed. */
  onSilenceChanged(): void;
  onOverdue(): void;
  /** The watch has delivered an answer at least `stableAfterMs` after its first answer. */
  onStable(): void;
  /** @param reason A human-readable reason why the watch ended. */
  onEnd(reason: string): void;
}

export class NodeWatch {
  readonly endpoint: Address;
  /**
   * Whether this watch should be reopened: either its first answer was slow, or its `minVersion` is one that the node
   * lacks and may never get.
   */
  readonly isProvisional: boolean;
  isSilent = false;
  isOverdue = false;
  /** The node's last answer. */
  answer: LeaderAnswer;
  /** When the node's leader record expires, or when the node stopped reporting a leader if that was earlier. */
  leaderlessAtMs: number;
  readonly #parts: DiscoveryParts;
  readonly #cache: LeaderCache;
  readonly #found: SearchResult;
  readonly #listener: WatchListener;
  readonly #linkClock = new LinkClock();
  /** The one-way network latency to the node, without queueing delays. */
  readonly #oneWayMs: number;
  readonly #silenceMs: number;
  #lastAnswerAtMs = 0;
  #overdueAtMs = Infinity;
  /** The version of the leader record that the node reports; `undefined` while it reports no valid leader. */
  #leaderVersion: Version | undefined;
  #cancelTimer: CancelTimer = () => undefined;
  #isClosed = false;

  constructor(
    parts: DiscoveryParts,
    cache: LeaderCache,
    found: SearchResult,
    listener: WatchListener,
  ) {
    const { answer, endpoint, receivedAtMs, roundTripMs, usualRoundTripMs } = found;
    this.endpoint = endpoint;
    this.isProvisional = answer.behind || roundTripMs > tuning.slowStartMs;
    this.answer = answer;
    this.leaderlessAtMs = receivedAtMs;
    this.#parts = parts;
    this.#cache = cache;
    this.#found = found;
    this.#listener = listener;
    this.#silenceMs = tuning.silenceMs + tuning.silenceSpreadMs * parts.random();
    this.#oneWayMs = Math.min(roundTripMs, usualRoundTripMs || Infinity) / 2;
    // Set the baseline for measuring delays. The first answer may itself be late, so use its expected arrival time.
    const waitedMs = roundTripMs - (usualRoundTripMs === 0 ? 1 : 2) * this.#oneWayMs;
    this.#linkClock.delayMs(answer.sentAtMs, receivedAtMs - waitedMs);
    this.#updateDeadlines(0, parts.clock.nowMs());
    void this.#read().then((reason) => {
      if (!this.#isClosed) listener.onEnd(reason);
    });
  }

  /** The node's last answer, as an entry for a call's log. */
  get attempt(): Attempt {
    const outcome = this.answer.behind ? 'behind' : this.answer.status;
    return { endpoint: this.endpoint, what: 'lookup', durationMs: 0, outcome };
  }

  leave(): void {
    this.#isClosed = true;
    this.#cancelTimer();
    endStream(this.#found);
  }

  /** Reads the stream until it ends, and returns a human-readable reason for the end. */
  async #read(): Promise<string> {
    try {
      for (;;) {
        const step = await this.#found.answers?.next();
        if (step === undefined || step.done === true || this.#isClosed) return 'the watch ended';
        const { carried } = step.value;
        const objection = carried && this.#cache.objectionTo(carried.sealed);
        if (objection !== undefined) return objection.detail;
        this.#receive(step.value);
      }
    } catch (error) {
      return messageOf(error);
    }
  }

  #receive(answer: LeaderAnswer): void {
    const { clock, endpoints, adaptiveDelays } = this.#parts;
    const { carried, nodeId, sentAtMs } = answer;
    const { endpoint, isSilent: wasSilent } = this;
    const receivedAtMs = clock.nowMs();
    // If this answer took longer than the quickest one, it spent the extra time in the network, or
    // in our socket while this process was paused.
    const waitedMs = this.#linkClock.delayMs(sentAtMs, receivedAtMs);
    this.answer = answer;
    this.isSilent = false;
    endpoints.recordWatchUpdate(endpoint, receivedAtMs);
    if (wasSilent)
      adaptiveDelays.recordLateAnswer(
        receivedAtMs - this.#lastAnswerAtMs - this.#silenceMs,
        receivedAtMs,
      );
    this.#updateDeadlines(waitedMs, receivedAtMs);
    if (receivedAtMs - this.#found.receivedAtMs >= tuning.stableAfterMs) this.#listener.onStable();
    if (wasSilent) this.#listener.onSilenceChanged();
    if (carried === undefined) return;
    const source = { endpoint, nodeId, via: 'watch' } as const;
    this.#cache.observe({ carried, receivedAtMs, transitMs: this.#oneWayMs + waitedMs, source });
  }

  #updateDeadlines(waitedMs: number, nowMs: number): void {
    const { random } = this.#parts;
    const { carried, status } = this.answer;
    const record = carried?.sealed.record;
    const isOutdated = isBehind(record?.version, this.#cache.known?.sealed.record.version);
    if (carried === undefined || record?.kind !== 'leader' || status !== 'current' || isOutdated) {
      // Further answers without a leader do not postpone `leaderlessAtMs` or `#overdueAtMs`.
      this.#leaderVersion = undefined;
      this.leaderlessAtMs = Math.min(this.leaderlessAtMs, nowMs);
      const successorDueAtMs = nowMs + jittered(tuning.changeMs, 0.5, random);
      this.#overdueAtMs = Math.min(this.#overdueAtMs, successorDueAtMs);
    } else if (isNewer(record.version, this.#leaderVersion)) {
      // The record is overdue once two renewals are missing. A renewal is due every third of `validityMs`, and the
      // jitter keeps all clients from reacting at once.
      const validityFraction = tuning.overdueShare + tuning.overdueSpread * random();
      const issuedAtMs = nowMs - carried.ageMs - waitedMs;
      this.#leaderVersion = record.version;
      this.leaderlessAtMs = issuedAtMs + record.validityMs;
      this.#overdueAtMs = issuedAtMs + record.validityMs * validityFraction;
      this.isOverdue &&= this.#overdueAtMs <= nowMs;
    }
    this.#lastAnswerAtMs = nowMs;
    this.#armTimer(nowMs);
  }

  #armTimer(nowMs: number): void {
    const silenceMs = this.#silenceMs + this.#parts.adaptiveDelays.slackMs(nowMs);
    const silentAtMs = this.#lastAnswerAtMs + Math.min(tuning.silenceMaxMs, silenceMs);
    const isOverdueFirst = !this.isOverdue && this.#overdueAtMs < silentAtMs;
    const atMs = isOverdueFirst ? this.#overdueAtMs : silentAtMs;
    this.#cancelTimer();
    // This timer is extended if our own process stalls, so that the stall is not mistaken for a silent node.
    this.#cancelTimer = startStallTolerantTimer(this.#parts.clock, atMs - nowMs, () => {
      if (isOverdueFirst) {
        this.isOverdue = true;
        this.#armTimer(this.#parts.clock.nowMs());
        this.#listener.onOverdue();
      } else {
        this.isSilent = true;
        this.#listener.onSilenceChanged();
      }
    });
  }
}
