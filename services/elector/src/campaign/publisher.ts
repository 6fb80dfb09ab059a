/**
 * Publishes the records of one election to the cluster. Several electors issue the same version
 * on purpose, so that an update enters the cluster at several places. Records of equal version have
 * equal content.
 */
import {
  formatVersion,
  isSameChange,
  type ElectionName,
  type Leader,
  type LeaderRecord,
  type Version,
} from '@herald/core';
import { monotonicNowMs } from '@herald/program/clock';
import type { Logger } from '@herald/program/log';
import type { LineageTracker } from '../lineage/index.ts';
import type { Gossip } from '../gossip.ts';
import { nextRenewal, type ThisElector } from './decide.ts';

export interface PublisherOptions {
  readonly gossip: Pick<Gossip, 'held' | 'publish'>;
  readonly lineageTracker: Pick<LineageTracker, 'lineage' | 'refusal'>;
  readonly logger: Logger;
}

export class Publisher {
  readonly #options: PublisherOptions;
  readonly #election: ElectionName;
  readonly #issuer: Pick<ThisElector, 'id'>;

  constructor(election: ElectionName, issuer: Pick<ThisElector, 'id'>, options: PublisherOptions) {
    this.#election = election;
    this.#issuer = issuer;
    this.#options = options;
  }

  /**
   * Publishes a leader's record, either as a new version or as the next renewal of the version that
   * the member holds.
   *
   * @param validityMs How long the leader's lease can still last.
   */
  renew(version: Version, leader: Leader, validityMs: number): void {
    const [election, issuer] = [this.#election, this.#issuer.id];
    const next = nextRenewal(version, this.#options.gossip.held(election));
    this.publish({ kind: 'leader', election, version: next, leader, validityMs, issuer });
  }

  /** Publishes an expired record for a former leader whose key is still in etcd. */
  retract(version: Version, hasFailedCheck = false): void {
    const held = this.#options.gossip.held(this.#election);
    const record = held?.sealed.record;
    if (record?.kind !== 'leader' || !isSameChange(record.version, version)) return;
    if (record.validityMs === 0) return;
    const retraction = { ...record, version: nextRenewal(version, held), issuer: this.#issuer.id };
    this.publish({ ...retraction, validityMs: 0, ...(hasFailedCheck && { hasFailedCheck }) });
  }

  publish(record: LeaderRecord): void {
    const { lineageTracker, logger, gossip } = this.#options;
    if (lineageTracker.refusal !== undefined) return;
    const { election, kind, version } = record;
    const known = gossip.held(election)?.sealed.record.version;
    const monotonicMs = monotonicNowMs();
    const stampLead = version.lineage - lineageTracker.lineage;
    const stamped = stampLead > 0 ? { stampLead, ...record } : record;
    // A gossip member that is at its limit of elections drops the record, and logs that itself.
    if (!gossip.publish(stamped) || gossip.held(election) === undefined) return;
    const fields = {
      election,
      version: formatVersion(version),
      epoch: version.epoch,
      kind,
      monotonicMs,
      ...(record.kind === 'leader' && { leaderId: record.leader.id }),
    };
    // A leader renews every few seconds for years, so only changes are logged at the default level.
    const isRenewal = known !== undefined && isSameChange(known, version);
    const text = kind === 'leader' ? 'leader record published' : 'nobody leads';
    logger[isRenewal ? 'debug' : 'info'](fields, text);
  }
}
