/** An elector: a member of the gossip tier that campaigns in elections on behalf of the service it stands beside. */
import { takeNumber, takeText, tryRead } from '@herald/core';
import type { Address, ElectionName, NodeId } from '@herald/core';
import type { Member } from '@herald/member';
import { optionCheck } from '@herald/wire';
import { mannerOf } from './candidacy.ts';
import type { Candidacy, GracefulOptions } from './candidacy.ts';
import type { GuardedGroup } from './last-will/index.ts';
import type { ElectorRuntime } from './runtime.ts';
import { checked, ElectorError } from './errors.ts';
import type { History } from './history/index.ts';
import type { ElectorServices } from './service.ts';
import { ownManner, planned } from './term/manner.ts';
import type { Manner } from './term/manner.ts';
import type { Listener } from './term/shutdown.ts';

export interface CloseOptions extends GracefulOptions {
  /** How long to wait for etcd, in milliseconds. If it does not answer, the leases expire. Default: 2000. */
  readonly timeoutMs?: number | undefined;
}

const checkPauseNames = optionCheck<GracefulOptions>('pause', { graceful: true });
const checkCloseNames = optionCheck<CloseOptions>('close', { graceful: true, timeoutMs: true });

/** A running elector, made by `createElector`. */
export class Elector implements AsyncDisposable {
  /** This elector as a member of the gossip tier. */
  readonly member: Member;
  readonly #runtime: ElectorRuntime;
  readonly #listener: Listener;
  #closing: Promise<void> | undefined;

  /** Use `createElector`. */
  constructor(
    member: Member,
    runtime: ElectorRuntime,
    services: Pick<ElectorServices, 'stop'>,
    onClosed: () => void = () => undefined,
  ) {
    this.member = member;
    this.#runtime = runtime;
    this.#listener = {
      reportNotServing: () => services.stop(),
      close: () => member.close().then(onClosed),
    };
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
   * @internal Names a command that must not outlive this elector's leases: if this process dies, it is ended before the
   * leases are given back. Needs `lastWill`.
   *
   * @param group undefined when it has ended
   */
  includeInLastWill(group: GuardedGroup | undefined): void {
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
   * standby has taken over, and with `graceful` for the leader's work. The pause survives a restart with the same id.
   *
   * @throws ElectorError `PAUSE_REFUSED` when etcd does not take it: nothing has changed, and the call can be repeated
   */
  async pause(options: GracefulOptions = {}): Promise<void> {
    return this.#runtime.pause(undefined, mannerOf(checkPauseNames(options)));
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
   * Steps down everywhere, so that successors lead at once, and leaves the cluster. It waits for the leader's work with
   * `graceful`, and during a planned change such as that on SIGTERM. Can be called again; never rejects.
   *
   * @param options A number is `timeoutMs`.
   */
  close(options?: number | CloseOptions): Promise<void> {
    checkCloseNames(options);
    const { graceful, timeoutMs }: CloseOptions =
      typeof options === 'number' ? { timeoutMs: options } : (options ?? {});
    // It never rejects, so a time that is no number counts as not given.
    const ms = tryRead(() => takeNumber(timeoutMs, 'timeoutMs', { min: -Infinity }));
    return this.#close(ownManner(graceful === true), ms);
  }

  /** @internal Leaves all elections in a planned change, and goes on answering calls until `close`. */
  leave(): Promise<void> {
    return this.#runtime.leave(planned);
  }

  /** @internal `close` as a planned change, for a signal. */
  stop(): Promise<void> {
    return this.#close(planned);
  }

  /** @internal Ends the waits of planned changes, for a second signal. */
  hurry(): void {
    this.#runtime.hurry();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #close(manner: Manner, timeoutMs?: number): Promise<void> {
    // The first call may be waiting for the run that makes this one.
    if (this.#closing !== undefined) void this.#runtime.leave(manner);
    return (this.#closing ??= this.#runtime.close(timeoutMs, manner, this.#listener));
  }
}
