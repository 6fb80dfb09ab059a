/**
 * Whether this elector belongs to the cluster that it was configured to join. With the wrong keys
 * or the wrong cluster name, the elector would lead beside that cluster's own leader, so the
 * leader's work would be done twice.
 *
 * Rule P1.13: An elector that was told to join members does not stand for election if all those that answered have
 * refused it, because it would lead beside the leader of that cluster. Candidates in etcd may also reject each other's
 * certificate or cluster name. An elector that has met no member then yields to a candidate that was there first, or
 * that other members accept. It stands again when it meets a member, or no other elector is a candidate.
 */
import type { Logger } from '@herald/program/log';
import type { Gossip } from '../gossip.ts';

/**
 * For this long after the start, a refusal by another member ends this elector's leaderships,
 * because on a busy machine the refusal can arrive after the first key was created in etcd. A later
 * refusal is ignored, because it means that the other member is new and has the wrong credentials.
 */
const provingMs = 10_000;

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

  /** Why this elector stays out of all elections; undefined while it may be a candidate. */
  get refusal(): string | undefined {
    if (this.#isAdmitted) return undefined;
    const { refusal } = this.#gossip;
    if (refusal === undefined) {
      const wasRefused = this.#loggedRefusal !== '';
      this.#isAdmitted = wasRefused || this.#nowMs() - this.#startedMs > provingMs;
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
