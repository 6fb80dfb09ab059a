/**
 * The watch of one node, which feeds the belief. Decides for how long the node counts as healthy: a node that says
 * nothing hangs, or the way to it does; one whose leader nobody renews may be cut off, or the leader dead.
 */
import { ageMs, isBehind, jittered, messageOf } from '@herald/core';
import type { Address, Version } from '@herald/core';
import type { LeaderAnswer } from '@herald/wire';
import type { WatchedNode } from './after-search.ts';
import type { Belief } from './belief.ts';
import type { ClientParts } from './parts.ts';
import { endStream } from './search.ts';
import type { OpenWatch } from './search.ts';
import { monitorTuning as tuning } from './tuning.ts';

export class NodeWatch {
  readonly endpoint: Address;
  readonly #parts: ClientParts;
  readonly #belief: Belief;
  readonly #stream: OpenWatch;
  /** Of its last answer. */
  #answeredVersion: Version | undefined;
  readonly #openedAtMs: number;
  #answeredAtMs: number;
  #patienceMs: number;
  #namesLeader = true;
  /** When the leader should have been renewed, or others are asked because there is none. */
  #leaderDueAtMs = 0;

  constructor(parts: ClientParts, belief: Belief, stream: OpenWatch) {
    this.endpoint = stream.endpoint;
    this.#parts = parts;
    this.#belief = belief;
    this.#stream = stream;
    this.#openedAtMs = parts.clock.nowMs();
    this.#answeredAtMs = this.#openedAtMs;
    this.#patienceMs = tuning.silenceMs + tuning.silenceSpreadMs * parts.random();
    this.#assess(stream.first);
  }

  /** Others are asked from then on. */
  get healthyUntilMs(): number {
    return Math.min(this.#silentAtMs, this.#leaderDueAtMs);
  }

  /** Nodes repeat their answer after a second without news: from then on this one counts as silent. */
  get #silentAtMs(): number {
    return this.#answeredAtMs + this.#patienceMs;
  }

  /** It has lasted, and not only been opened. */
  get isStable(): boolean {
    return this.#answeredAtMs - this.#openedAtMs >= tuning.stableAfterMs;
  }

  stateAt(nowMs: number): WatchedNode {
    return {
      answeredVersion: this.#answeredVersion,
      isSilent: nowMs >= this.#silentAtMs,
      isHealthy: nowMs < this.healthyUntilMs,
    };
  }

  /** The node was only slow, as this process may be itself: it gets more time from here on. */
  extendPatience(): void {
    this.#patienceMs = Math.min(tuning.silenceMaxMs, this.#patienceMs * 1.5);
  }

  leave(): void {
    endStream(this.#stream);
  }

  /**
   * Takes what the node tells until the watch ends, for a reason that is returned for people.
   *
   * @param onAnswer Called after each answer.
   */
  async read(onAnswer: () => void): Promise<string> {
    try {
      for (;;) {
        const step = await this.#stream.answers.next();
        if (step.done === true) return 'the watch ended';
        const objection = this.#receive(step.value);
        if (objection !== undefined) return objection;
        onAnswer();
      }
    } catch (error) {
      return messageOf(error);
    }
  }

  /** @returns Why the answer is not accepted. */
  #receive(answer: LeaderAnswer): string | undefined {
    const { clock, endpoints } = this.#parts;
    const { carried, nodeId, sentAtMs } = answer;
    const { endpoint } = this;
    const objection = carried && this.#belief.objectionTo(carried.sealed);
    if (objection !== undefined) return objection.detail;
    const receivedAtMs = clock.nowMs();
    this.#answeredAtMs = receivedAtMs;
    // What it took above the quickest answer it has waited: in the network, or in our socket while we were paused.
    const waitedMs = this.#stream.linkClock.delayMs(sentAtMs, receivedAtMs);
    if (carried !== undefined) {
      const transitMs = endpoints.roundTripMs(endpoint) / 2 + waitedMs;
      const source = { endpoint, nodeId, via: 'watch' } as const;
      this.#belief.observe({ carried, receivedAtMs, transitMs, source });
    }
    this.#assess(answer);
    return undefined;
  }

  #assess({ behind, carried, status }: LeaderAnswer): void {
    const { clock, random } = this.#parts;
    const { known } = this.#belief;
    const record = carried?.sealed.record;
    const nowMs = clock.nowMs();
    const hadLeader = this.#namesLeader;
    this.#answeredVersion = record?.version;
    const isLate = behind || isBehind(this.#answeredVersion, known?.sealed.record.version);
    this.#namesLeader = status === 'current' && !isLate;
    if (this.#namesLeader && known !== undefined && record?.kind === 'leader') {
      // Renewed every third of its validity: two are overdue by then. Spread, since they are for all clients.
      const share = tuning.overdueShare + tuning.overdueSpread * random();
      this.#leaderDueAtMs = nowMs + record.validityMs * share - ageMs(known, nowMs);
    } else if (hadLeader) {
      // Further answers without a leader do not renew the patience.
      this.#leaderDueAtMs = nowMs + jittered(tuning.askBesideMs, 0.5, random);
    }
  }
}
