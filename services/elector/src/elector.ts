/** An elector: a member of the gossip tier that campaigns in elections on behalf of the service it stands beside. */
import { takeText } from '@herald/core';
import type { Address, ElectionName, NodeId } from '@herald/core';
import type { Member } from '@herald/member';
import type { Candidacy } from './candidacy.ts';
import type { ElectorRuntime } from './runtime.ts';
import { checked, ElectorError } from './errors.ts';
import type { History } from './history/index.ts';
import type { ElectorServices } from './service.ts';

/** A running elector, made by `createElector`. */
export class Elector implements AsyncDisposable {
  /** This elector as a member of the gossip tier. */
  readonly member: Member;
  readonly #runtime: ElectorRuntime;
  readonly #services: ElectorServices;
  readonly #onClosed: () => void;
  #closing: Promise<void> | undefined;

  /** Use `createElector`. */
  constructor(
    member: Member,
    runtime: ElectorRuntime,
    services: ElectorServices,
    onClosed: () => void = () => undefined,
  ) {
    this.member = member;
    this.#runtime = runtime;
    this.#services = services;
    this.#onClosed = onClosed;
  }

  /** Its name, unique in the cluster. */
  get id(): NodeId {
    return this.member.nodeId;
  }

  /** `host:port` where others reach it. */
  get address(): Address {
    return this.member.address;
  }

  /** The lineage of etcd's history, and why this elector refuses that history, if it does. */
  get history(): Pick<History, 'lineage' | 'refusal'> {
    return this.#runtime.history;
  }

  /**
   * @internal Names a process group that must not outlive this elector's leases: if this process dies, it is ended before the
   * leases are given back. Needs `lastWill`.
   *
   * @param group its number, and whether it does the leader's work now; undefined when it has ended
   */
  includeInLastWill(group: { readonly id: number; readonly leads: boolean } | undefined): void {
    this.#runtime.lastWill?.include(group);
  }

  /** All elections that it campaigns in. */
  get elections(): readonly Candidacy[] {
    return [...this.#runtime.candidacies.values()];
  }

  /**
   * The election with this name.
   *
   * @throws ElectorError `UNKNOWN_ELECTION` when this elector does not campaign in it.
   */
  election(name: string): Candidacy {
    const election = checked(() => takeText(name, 'election')) as ElectionName;
    const candidacy = this.#runtime.candidacies.get(election);
    if (candidacy !== undefined) return candidacy;
    throw new ElectorError('UNKNOWN_ELECTION', `${this.id} does not campaign in ${name}`);
  }

  /** Whether it is paused. */
  get isPaused(): boolean {
    return this.#runtime.isPaused;
  }

  /**
   * Keeps this elector out of all its elections until `resume`, for maintenance. If it leads, this waits until a
   * standby has taken over. The pause survives a restart with the same id.
   *
   * @throws ElectorError `PAUSE_REFUSED` when etcd does not take it: nothing has changed, and the call can be repeated
   */
  pause(): Promise<void> {
    return this.#runtime.pause();
  }

  /**
   * Ends a pause. This elector becomes the last standby.
   *
   * @throws ElectorError `PAUSE_REFUSED` when etcd does not take it: it is still paused, and the call can be repeated
   */
  resume(): Promise<void> {
    return this.#runtime.resume();
  }

  /**
   * Steps down everywhere, so that successors lead at once, and leaves the cluster. Can be called again; never
   * rejects.
   *
   * @param timeoutMs How long to wait for etcd; if it does not answer, the leases expire. Default: 2000.
   */
  close(timeoutMs?: number): Promise<void> {
    this.#closing ??= this.#shutDown(timeoutMs);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #shutDown(timeoutMs?: number): Promise<void> {
    this.#services.stop();
    await this.#runtime.close(timeoutMs);
    await this.member.close();
    this.#onClosed();
  }
}
