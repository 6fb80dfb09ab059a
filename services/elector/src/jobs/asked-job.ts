/** The job that an operator asks about, and the etcd that holds it. */
import type { ElectionName } from '@herald/core';
import type { Etcd } from '../etcd/etcd.ts';

export interface AskedJob {
  /** The prefix of all of the cluster's keys in etcd. */
  readonly clusterPath: string;
  readonly election: ElectionName;
  readonly etcd: Pick<Etcd, 'getAll' | 'putIf' | 'readKeys' | 'readValues'>;
}
