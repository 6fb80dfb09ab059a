/**
 * The history of etcd that an elector has accepted, or the reason why it refuses the present one. All its elections share it,
 * since they share etcd. A refusal holds until an operator has raised the lineage, whatever etcd shows meanwhile: one day the
 * revision of an etcd that was wiped grows past the old one, and that would mend nothing. It also holds for electors that
 * start later, or that have not noticed the loss, because the first one to refuse writes the reason into the mark.
 */
import { compareVersions } from '@herald/core';
import type { Address, ElectionName, NodeId, Version } from '@herald/core';
import type { Logger } from '@herald/program/log';
import { ElectorError } from '../errors.ts';
import type { Etcd, EtcdKey, HistoryRead } from '../etcd/etcd.ts';
import type { Tier } from '../tier.ts';
import { sleep } from '../wait.ts';
import { formatLostMark, formatMark, judgeHistory, markKey, readMark } from './judge.ts';
import type { AcceptedHistory, KnownBefore, KnownHistory } from './judge.ts';
import { StateFile } from './state-file.ts';

export interface HistoryOptions {
  /** What all keys of the cluster lie under. */
  readonly clusterPath: string;
  /** Stands in the command that the refusal suggests. */
  readonly electorAddress: Address;
  readonly elections: readonly ElectionName[];
  readonly etcd: Etcd;
  readonly tier: Pick<Tier, 'leader' | 'signingKeyId'>;
  readonly id: NodeId;
  /** Folder that keeps for the next start how far etcd had come. Undefined: a restart forgets. */
  readonly stateFolder: string | undefined;
  readonly stateWaitMs?: number | undefined;
  readonly logger: Logger;
}

interface HistoryLoss {
  readonly detail: string;
  readonly isElsewhere: boolean;
  readonly lineage: number;
}

export class History {
  readonly markKey: string;
  readonly elections: readonly ElectionName[];
  readonly #options: HistoryOptions;
  readonly #stateFile: StateFile | undefined;
  readonly #listeners = new Set<() => void>();
  /** Kept while refusing: what went before is what the next read is compared with. */
  #accepted: AcceptedHistory | undefined;
  /** What was known before the start. */
  #remembered: KnownHistory | undefined;
  #refusal: HistoryLoss | undefined;
  #isMarking = false;

  constructor(options: HistoryOptions) {
    const { clusterPath, id, logger, stateFolder: folder, stateWaitMs: waitMs } = options;
    this.#options = options;
    if (folder !== undefined) {
      this.#stateFile = new StateFile({ folder, clusterPath, id, logger, waitMs });
    }
    this.markKey = markKey(options.clusterPath);
    this.elections = options.elections;
  }

  /** The history that this elector goes by; undefined while it refuses. */
  get accepted(): AcceptedHistory | undefined {
    return this.#refusal === undefined ? this.#accepted : undefined;
  }

  /** The cluster of the history that was accepted last; undefined before the first. */
  get clusterId(): string | undefined {
    return this.#accepted?.clusterId;
  }

  /** The mark that each write requires: an etcd that was exchanged since has another one, or none. Undefined while it refuses. */
  get mark(): Pick<EtcdKey, 'key' | 'modRevision'> | undefined {
    const { accepted } = this;
    return accepted && { key: this.markKey, modRevision: accepted.markRevision };
  }

  /** Its lineage; 0 before the first. */
  get lineage(): number {
    return this.#accepted?.lineage ?? 0;
  }

  /** Why this elector neither campaigns nor publishes, and the way out, for people. */
  get refusal(): string | undefined {
    if (this.#refusal === undefined) return undefined;
    const { electorAddress, tier } = this.#options;
    // Only a cluster in plain text has no signatures.
    const access = tier.signingKeyId === '' ? '--insecure' : '--keys keys/operator';
    return (
      `etcd's history was lost: ${this.#refusal.detail}. This elector neither campaigns nor publishes. ` +
      `If this etcd is the one to go on with: herald lineage raise --elector ${electorAddress} ${access} --yes`
    );
  }

  /** Only a higher lineage than this one ends the refusal; undefined while there is none. */
  get refusedLineage(): number | undefined {
    return this.#refusal?.lineage;
  }

  /** Calls `listener` when another history is accepted, and when this elector begins to refuse, before it goes on. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** The newest version that the tier holds of this elector's elections. */
  newestInTier(): Version | undefined {
    let newest: Version | undefined;
    for (const election of this.elections) {
      const version = this.#options.tier.leader(election)?.sealed.record.version;
      if (version === undefined) continue;
      if (newest === undefined || compareVersions(version, newest) > 0) newest = version;
    }
    return newest;
  }

  /**
   * Performs a read of etcd, and judges the history that it shows.
   *
   * @returns the read with its lineage; undefined when a later read has shown a higher one meanwhile
   * @throws ElectorError `HISTORY_LOST`
   */
  async verify<Read extends HistoryRead>(
    perform: () => Promise<Read>,
  ): Promise<(Read & { readonly lineage: number }) | undefined> {
    const before = this.before();
    const read = await perform();
    const lineage = this.take(read, before);
    return lineage === undefined ? undefined : { ...read, lineage };
  }

  /** What is known before a read begins, which `take` compares it with. */
  before(): KnownBefore {
    return { accepted: this.#accepted ?? this.#remembered, tier: this.newestInTier() };
  }

  /**
   * Takes a read of etcd.
   *
   * @returns the lineage that it shows; undefined when a later read has shown a higher one meanwhile
   * @throws ElectorError `HISTORY_LOST`
   */
  take(read: HistoryRead, before: KnownBefore): number | undefined {
    const verdict = judgeHistory(read, before);
    const lineage = verdict.kind === 'accepted' ? verdict.accepted.lineage : -1;
    const isOvertaken = (before.accepted?.lineage ?? -1) < (this.#accepted?.lineage ?? -1);
    if (isOvertaken && lineage < this.lineage) return undefined;
    if (verdict.kind === 'accepted' && this.#accept(verdict.accepted)) {
      if (before.tier?.lineage === lineage) void this.remember(before.tier.epoch);
      return lineage;
    }
    // An elector marks a new etcd when it starts, so a mark that is missing now was there.
    if (verdict.kind === 'unmarked') this.#refuse({ ...wiped, lineage: this.lineage });
    if (verdict.kind === 'lost') this.#refuse(verdict);
    void this.#markAsLost(read);
    throw this.#error();
  }

  /** An election shows that etcd is not what the tier's records, of that lineage, came from. */
  lose(detail: string, lineage: number): void {
    // Raised since that was read.
    if (lineage < this.lineage) return;
    this.#refuse({ detail, isElsewhere: false, lineage });
  }

  /**
   * Keeps for the next start that etcd has come so far.
   *
   * @returns when the state folder holds it, or cannot be written: never rejects. Undefined: there is nothing to write,
   *   since no folder was given or the file covers it
   */
  remember(revision: bigint): Promise<void> | undefined {
    const { accepted } = this;
    const stateFile = this.#stateFile;
    if (accepted === undefined || stateFile === undefined) return undefined;
    const { clusterId, lineage, revision: highest } = accepted;
    if (stateFile.has(lineage, revision)) return undefined;
    // All that is known by now: it may cover the next one, too.
    return stateFile.write({
      clusterId,
      lineage,
      revision: highest > revision ? highest : revision,
    });
  }

  /**
   * Puts a mark of that lineage in the place of the one that was read.
   *
   * @returns false, and nothing was done, when it is another one by now
   */
  async replaceMark({ clusterId, markKey }: HistoryRead, lineage: number): Promise<boolean> {
    const { etcd } = this.#options;
    const log = await etcd.readRaftLog().catch(() => undefined);
    // Read after the log: so the surplus is never taken for more than it is.
    const { revision } = await etcd.readHistory(this.markKey);
    const mark = formatMark({ lineage, clusterId, surplus: log && log.index - revision });
    return etcd.putMark(this.markKey, markKey?.modRevision ?? 0n, mark);
  }

  /**
   * The first look at etcd: marks it where it is new, and refuses where it is not what the tier knows.
   *
   * @param foundingDelayMs How long the tier is listened to before an etcd is taken for new.
   * @throws ElectorError when etcd cannot be asked
   */
  async open(foundingDelayMs = 0, signal?: AbortSignal): Promise<void> {
    const { etcd } = this.#options;
    this.#remembered ??= await this.#stateFile?.read();
    const before = this.before();
    const read = await etcd.readHistory(this.markKey);
    if (judgeHistory(read, before).kind === 'unmarked') {
      if (foundingDelayMs > 0) {
        await sleep(foundingDelayMs, signal ?? new AbortController().signal);
        return this.open(0, signal);
      }
      // Another elector may be first, and then its mark counts.
      await this.replaceMark(read, 0);
      return this.open();
    }
    try {
      this.take(read, before);
    } catch (error) {
      // That it refuses is a way to start, too: an operator finds it waiting for the command.
      if (this.#refusal === undefined) throw error;
      return;
    }
    // Shows at the start whether the folder can be used.
    await this.remember(read.revision);
    // Earlier builds write no surplus, without which a restore under the same flags does not show.
    const isIncomplete = readMark(read.markKey?.value ?? '')?.surplus === undefined;
    if (isIncomplete && read.raftLog !== undefined) await this.replaceMark(read, this.lineage);
  }

  /** @returns false while this elector refuses, and that history does not end it. */
  #accept(accepted: AcceptedHistory): boolean {
    const refusal = this.#refusal;
    const isRaised = accepted.lineage > (refusal?.lineage ?? -1);
    if (refusal !== undefined && !isRaised && !refusal.isElsewhere) return false;
    const last = this.#accepted;
    const isSame = last?.clusterId === accepted.clusterId && last.lineage === accepted.lineage;
    const revision =
      isSame && last.revision > accepted.revision ? last.revision : accepted.revision;
    this.#accepted = { ...accepted, revision };
    this.#refusal = undefined;
    if (last !== undefined && isSame && refusal === undefined) return true;
    const { lineage, clusterId } = accepted;
    this.#options.logger.info({ lineage, clusterId }, "etcd's history accepted");
    void this.remember(revision);
    for (const listener of this.#listeners) listener();
    return true;
  }

  #refuse(refusal: HistoryLoss): void {
    const before = this.#refusal;
    // The first reason is the one to look into; what is certain counts more than a wrong endpoint may.
    if (before !== undefined && !before.isElsewhere) return;
    if (before?.isElsewhere === true && refusal.isElsewhere) return;
    this.#refusal = refusal;
    const fields = { reason: this.refusal, lineage: refusal.lineage };
    this.#options.logger.error(fields, 'etcd lost its history');
    for (const listener of this.#listeners) listener();
  }

  async #markAsLost({ markKey }: HistoryRead): Promise<void> {
    const refusal = this.#refusal;
    const mark = markKey && readMark(markKey.value);
    // Another cluster stays as it is: it may belong to other users.
    const isToTell = refusal?.isElsewhere === false && mark?.lost === undefined;
    if (!isToTell || this.#isMarking) return;
    this.#isMarking = true;
    const { etcd, logger } = this.#options;
    const lineage = Math.max(refusal.lineage, mark?.lineage ?? 0);
    const value = formatLostMark(lineage, refusal.detail);
    try {
      await etcd.putMark(this.markKey, markKey?.modRevision ?? 0n, value);
    } catch (error) {
      // The next read leads here again.
      logger.debug({ err: error }, 'other electors were not told that the history was lost');
    }
    this.#isMarking = false;
  }

  #error(): ElectorError {
    return new ElectorError('HISTORY_LOST', this.#refusal?.detail ?? '');
  }
}

const wiped = { detail: 'its mark is gone, so that it was wiped', isElsewhere: false };
