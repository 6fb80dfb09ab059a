import type { LeaderRecord, NodeId, Random } from '@herald/core';
import type { EtcdCluster } from './etcd-cluster.ts';
import type { VirtualTime } from './virtual-time.ts';

/** What the machines of a simulation share. */
export interface Surroundings {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly etcd: EtcdCluster;
  /** Ends the run as broken. */
  readonly report: (error: unknown) => void;
  /** Takes a line about what happens; undefined: nobody reads it. */
  readonly log: ((line: string) => void) | undefined;
  /** An elector calls etcd. */
  readonly onCall: (id: NodeId) => void;
  /** An elector has published news. */
  readonly onPublish: (id: NodeId, record: LeaderRecord) => void;
}
