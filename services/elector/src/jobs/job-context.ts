import type { NodeId, Random, Warn } from '@herald/core';
import type { Logger } from '@herald/program/log';
import type { CandidateKey } from '../campaign/election-cache.ts';
import type { Leadership } from '../term/leadership.ts';
import type { Term } from '../term/term.ts';
import type { Clock } from '../time/clock.ts';
import type { History } from '../history/index.ts';
import type { EtcdJobStoreOptions } from './etcd-job-store.ts';
import type { OrderWatch } from './order-watch.ts';
import type { JobCalls } from './job-calls.ts';

/** The part of its candidacy that a job uses. */
export interface JobContext extends EtcdJobStoreOptions {
  readonly history: EtcdJobStoreOptions['history'] & Pick<History, 'lineage'>;
  readonly id: NodeId;
  readonly calls: JobCalls;
  /** The present leadership, also while it is handed over. */
  readonly leadership: () => Leadership | undefined;
  readonly terms: (signal: AbortSignal) => AsyncGenerator<Term, void, undefined>;
  readonly line: () => readonly CandidateKey[];
  /** Undefined where no operator can give an order. */
  readonly orderWatch?: OrderWatch | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly warn: Warn;
}
