/**
 * Deduplicates convergence counts, which query the whole cluster for the members that have applied a change. Requests
 * made during a count, or within a second after it, share its result, so clients cannot keep the cluster busy.
 */
import { isSameChange, type Census, type ElectionName, type Version } from '@herald/core';
import { MemberError } from '../base/errors.ts';

const resultReuseMs = 1000;

/**
 * The limit on cluster-wide convergence queries that are running or cached. Callers can query any election name, but
 * members forward only ten such queries a second.
 */
const countsMax = 8;

interface SharedCount extends PromiseWithResolvers<Census> {
  /** Undefined while the count runs. */
  result?: Census;
}

export class SharedCounts {
  readonly #counts = new Map<string, SharedCount>();
  readonly #startCount: (election: ElectionName, details: boolean) => void;
  #isClosed = false;

  /** @param start Starts a count. Its result has to be passed to `finish`. */
  constructor(start: (election: ElectionName, details: boolean) => void) {
    this.#startCount = start;
  }

  /**
   * @param storedVersion The stored leader record's version. A cached result must match it, renewals aside.
   * @throws MemberError `TOO_MANY_COUNTS`, or `CLOSED` if the member stops meanwhile.
   */
  async ask(
    election: ElectionName,
    details: boolean,
    storedVersion: Version | undefined,
  ): Promise<Census> {
    if (this.#isClosed) throw closedError();
    const key = keyOf(election, details);
    const existingCount = this.#counts.get(key);
    if (
      existingCount !== undefined &&
      (!existingCount.result || matchesVersion(storedVersion, existingCount.result))
    )
      return existingCount.promise;
    if (existingCount === undefined && this.#counts.size >= countsMax) {
      const message = `${countsMax} elections are being counted already; ask again in a second`;
      throw new MemberError('TOO_MANY_COUNTS', message);
    }
    const count = Promise.withResolvers<Census>();
    this.#counts.set(key, count);
    this.#startCount(election, details);
    return count.promise;
  }

  finish(census: Census, details: boolean): void {
    const key = keyOf(census.election, details);
    const count = this.#counts.get(key);
    if (count === undefined) return;
    count.result = census;
    count.resolve(census);
    setTimeout(() => {
      if (this.#counts.get(key) === count) this.#counts.delete(key);
    }, resultReuseMs).unref();
  }

  close(): void {
    this.#isClosed = true;
    for (const { reject } of this.#counts.values()) reject(closedError());
  }
}

function matchesVersion(storedVersion: Version | undefined, { version }: Census): boolean {
  if (storedVersion === undefined || version === undefined) return storedVersion === version;
  return isSameChange(storedVersion, version);
}

function closedError(): MemberError {
  return new MemberError('CLOSED', 'this member is stopping');
}

function keyOf(election: ElectionName, details: boolean): string {
  return `${details} ${election}`;
}
