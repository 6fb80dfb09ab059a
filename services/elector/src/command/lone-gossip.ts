/**
 * The gossip tier of a process that is not a member. It keeps the records that this process
 * publishes, and sends them nowhere. Other electors vouch for it while it leads, as they do for
 * every silent leader.
 */
import { isNewer, timestamp } from '@herald/core';
import type { ClusterName, ElectionName, HeldRecord, LeaderRecord, NodeId } from '@herald/core';
import { systemClock } from '@herald/member';
import { encodeRecord } from '@herald/wire';
import type { LeaderAnswer, MemberList } from '@herald/wire';
import type { Gossip } from '../gossip.ts';

export class LoneGossip implements Gossip {
  readonly signingKeyId = '';
  readonly observers = { add: (): void => undefined };
  readonly #cluster: ClusterName;
  readonly #nodeId: NodeId;
  readonly #held = new Map<ElectionName, HeldRecord>();

  constructor(cluster: ClusterName, nodeId: NodeId) {
    this.#cluster = cluster;
    this.#nodeId = nodeId;
  }

  nowMs(): number {
    return systemClock.nowMs();
  }

  publish(record: LeaderRecord): boolean {
    const { election, version } = record;
    if (!isNewer(version, this.leader(election)?.sealed.record.version)) return false;
    const sealed = { ...encodeRecord(record), keyId: this.signingKeyId };
    this.#held.set(election, { sealed, appliedAtMs: this.nowMs(), ageAtApplyMs: 0, hops: 0 });
    return true;
  }

  leader(election: ElectionName): HeldRecord | undefined {
    return this.#held.get(election);
  }

  /** Never called in practice, because this process has no server. */
  answer(): LeaderAnswer {
    return {
      status: 'unknown',
      behind: false,
      ask: [],
      carried: undefined,
      validForMs: 0,
      nodeId: this.#nodeId,
      sentAtMs: timestamp(this.nowMs()),
    };
  }

  introduce(): void {
    // It has no links.
  }

  members(): MemberList {
    return { cluster: this.#cluster, members: [] };
  }
}
