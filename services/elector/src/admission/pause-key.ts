/**
 * Whether this elector is paused, which keeps it out of all elections for maintenance. The pause is
 * stored as a key in etcd, so that it survives a restart. Only the elector itself reads and writes
 * the key.
 */
import type { NodeId } from '@herald/core';
import type { Logger } from '@herald/program/log';
import { oneLineMessage, ElectorError } from '../errors.ts';
import type { Etcd } from '../etcd/etcd.ts';
import type { LineageTracker } from '../lineage/index.ts';
import { SerialQueue } from '../time/wait.ts';

export interface PauseKeyOptions {
  /** The prefix of all of the cluster's keys in etcd. */
  readonly clusterPath: string;
  readonly id: NodeId;
  readonly etcd: Pick<Etcd, 'create' | 'get' | 'remove'>;
  readonly lineageTracker: Pick<LineageTracker, 'mark' | 'refusal'>;
  readonly logger: Logger;
}

export class PauseKey {
  readonly #options: PauseKeyOptions;
  readonly #key: string;
  readonly #writes = new SerialQueue();
  #isSet = false;

  constructor(options: PauseKeyOptions) {
    this.#options = options;
    // The leading dot avoids a clash with an election, because no election's name begins with one.
    this.#key = `${options.clusterPath}/.paused/${options.id}`;
  }

  /** The state that was last read or written. */
  get isSet(): boolean {
    return this.#isSet;
  }

  /** @throws ElectorError when etcd does not answer */
  async read(): Promise<void> {
    this.#update((await this.#options.etcd.get(this.#key)) !== undefined);
  }

  /**
   * Safe to repeat. If calls overlap, the last one wins, both here and in etcd.
   *
   * @param by The operator, for the log.
   * @throws ElectorError `PAUSE_REFUSED` if the write to etcd fails
   */
  write(isSet: boolean, by?: string): Promise<void> {
    return this.#writes.take(() => this.#write(isSet, by));
  }

  async #write(isSet: boolean, by?: string): Promise<void> {
    const { etcd, lineageTracker } = this.#options;
    try {
      const { mark } = lineageTracker;
      if (mark === undefined) throw new ElectorError('HISTORY_LOST', lineageTracker.refusal ?? '');
      if (isSet) await etcd.create({ key: this.#key, value: 'paused', leaseId: 0n }, mark);
      else await etcd.remove(this.#key, mark);
    } catch (error) {
      const message = `nothing was changed; retry when etcd is reachable: ${oneLineMessage(error)}`;
      throw new ElectorError('PAUSE_REFUSED', message, { cause: error });
    }
    this.#update(isSet, by);
  }

  #update(isSet: boolean, by?: string): void {
    if (isSet === this.#isSet) return;
    this.#isSet = isSet;
    this.#options.logger.info({ by }, isSet ? 'paused by an operator' : 'resumed by an operator');
  }
}
