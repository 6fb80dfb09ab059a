/**
 * Whether this elector belongs to the cluster that it is configured to join.
 *
 * Rule P1.13: An elector does not campaign if all members that answered have refused it. With the wrong credentials or
 * cluster name, it would lead beside that cluster's own leader. If candidates in etcd refuse each other, the table in
 * `strangers.ts` says which one yields.
 */
import type { Logger } from '@herald/program/log';
import type { Gossip } from '../gossip.ts';

/**
 * For this long after the start, a refusal by another member ends this elector's leaderships,
 * because on a busy machine the refusal can arrive after the first key was created in etcd. A later
 * refusal is ignored, because it means that the other member is new and has the wrong credentials.
 */
const probationMs = 10_000;

export class MembershipCheck {
  readonly #gossip: Pick<Gossip, 'refusal'>;
  readonly #logger: Logger;
  readonly #nowMs: () => number;
  readonly #startedMs: number;
  #isAdmitted = false;
  #loggedRefusal = '';

  constructor(gossip: Pick<Gossip, 'refusal'>, logger: Logger, nowMs: () => number) {
    this.#gossip = gossip;
    this.#logger = logger;
    this.#nowMs = nowMs;
    this.#startedMs = nowMs();
  }

  /** Returns why this elector stays out of all elections, or undefined if it may be a candidate. Logs each change. */
  check(): string | undefined {
    if (this.#isAdmitted) return undefined;
    const { refusal } = this.#gossip;
    if (refusal === undefined) {
      const wasRefused = this.#loggedRefusal !== '';
      this.#isAdmitted = wasRefused || this.#nowMs() - this.#startedMs > probationMs;
      if (wasRefused) this.#logger.info('stands for election: no member refuses it any more');
      return undefined;
    }
    if (refusal !== this.#loggedRefusal) {
      const text = 'stays out of the election: the cluster refuses this elector';
      this.#logger.warn({ refusal }, text);
      this.#loggedRefusal = refusal;
    }
    return `the cluster refuses this elector, so it is not a candidate: ${refusal}`;
  }
}
