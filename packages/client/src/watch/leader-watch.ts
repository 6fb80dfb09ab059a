/**
 * The iterator of one `watchLeader`. It has no queue: each update is built from the current record when the reader
 * asks, so a slow reader gets only the latest. An update is yielded if the status or the version (by default ignoring
 * renewals) differs from the previous update.
 */
import { isNewer, isSameChange } from '@herald/core';
import { HeraldClientError } from '../errors.ts';
import { vacancy, type LeaderUpdate } from '../leader/results.ts';

type NextUpdate = IteratorResult<LeaderUpdate, undefined>;
const done: NextUpdate = { done: true, value: undefined };

export class LeaderWatch implements AsyncIterableIterator<LeaderUpdate, undefined> {
  readonly #election: { readonly leader: LeaderUpdate | undefined };
  readonly #includeRenewals: boolean;
  #lastUpdate: LeaderUpdate | undefined;
  #reader: ((step: NextUpdate) => void) | undefined;
  #isEnded = false;
  /** Called once, when the watch ends. */
  onEnd: () => void = () => undefined;

  constructor(election: { readonly leader: LeaderUpdate | undefined }, includeRenewals: boolean) {
    this.#election = election;
    this.#includeRenewals = includeRenewals;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** @throws HeraldClientError when another `next` is still waiting: one reader per watch. */
  next(): Promise<NextUpdate> {
    if (this.#isEnded) return Promise.resolve(done);
    if (this.#reader !== undefined) {
      const message = 'a watch has one reader: next() is still pending';
      return Promise.reject(new HeraldClientError('INVALID_ARGUMENT', message));
    }
    return new Promise((resolve) => {
      this.#reader = resolve;
      this.offer();
    });
  }

  return(): Promise<NextUpdate> {
    this.end();
    return Promise.resolve(done);
  }

  /** Gives a waiting reader the next update, if one is due. */
  offer(): void {
    if (this.#reader === undefined) return;
    const update = this.#pendingUpdate();
    if (update === undefined) return;
    this.#lastUpdate = update;
    this.#answer({ done: false, value: update });
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.onEnd();
    this.#answer(done);
  }

  #answer(step: NextUpdate): void {
    const reader = this.#reader;
    this.#reader = undefined;
    reader?.(step);
  }

  #pendingUpdate(): LeaderUpdate | undefined {
    const lastUpdate = this.#lastUpdate;
    const { leader } = this.#election;
    if (leader === undefined) {
      if (lastUpdate === undefined || lastUpdate.status === 'vacant') return undefined;
      // The record was dropped because its signing key is no longer trusted. Report a vacancy, so that the reader stops
      // using that leader.
      return vacancy(lastUpdate);
    }
    const hasChanged =
      lastUpdate?.status !== leader.status ||
      !isSameChange(lastUpdate.version, leader.version) ||
      (this.#includeRenewals && isNewer(leader.version, lastUpdate.version));
    return hasChanged ? leader : undefined;
  }
}
