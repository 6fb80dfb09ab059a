/**
 * Bounds the calls to etcd that all jobs of an elector make. Jobs tend to be due in the same
 * minute, and a thousand calls at once delay the renewal of the lease, in this process and in etcd,
 * until every leadership has ended.
 *
 * Queued calls first wait until a lease renewal in progress has ended and its records are
 * published. Writes go next, so that a run that is due begins and ends before the next job is read.
 * A job waits for each of its calls, so the queues are bounded by the number of jobs.
 */

/**
 * The most calls in progress. A lease renewal uses the same connection, so it waits for at most
 * this many calls. With a round trip of 50 ms to etcd, 100 runs can begin per second.
 */
export const jobCallsMax = 16;

export class JobCalls {
  readonly #renewal: () => Promise<unknown> | undefined;
  readonly #reads: (() => void)[] = [];
  readonly #writes: (() => void)[] = [];
  #activeCount = 0;

  /** @param renewal The renewal that is under way, if any. It ends by its own timeout, and never rejects. */
  constructor(renewal: () => Promise<unknown> | undefined = () => undefined) {
    this.#renewal = renewal;
  }

  read<Answer>(call: () => Promise<Answer>): Promise<Answer> {
    return this.#take(this.#reads, call);
  }

  write<Answer>(call: () => Promise<Answer>): Promise<Answer> {
    return this.#take(this.#writes, call);
  }

  async #take<Answer>(queue: (() => void)[], call: () => Promise<Answer>): Promise<Answer> {
    if (this.#activeCount < jobCallsMax) this.#activeCount++;
    else await new Promise<void>((resolve) => queue.push(resolve));
    try {
      return await call();
    } finally {
      void this.#passOn();
    }
  }

  /** Passes the slot of a finished call to the next one in the queue. */
  async #passOn(): Promise<void> {
    if (this.#reads.length + this.#writes.length > 0) await this.#renewal();
    const next = this.#writes.shift() ?? this.#reads.shift();
    if (next === undefined) this.#activeCount--;
    else next();
  }
}
