/** What a job needs from its elector and its election. */
import type { NodeId, Random, Warn } from '@herald/core';
import type { Logger } from '@herald/program/log';
import type { Conditions } from '@herald/wire';
import type { CandidateKey } from '../candidates/election-cache.ts';
import type { Term } from '../term/term.ts';
import type { Clock } from '../time/clock.ts';
import type { LineageTracker } from '../lineage/index.ts';
import type { EtcdJobStoreOptions } from './etcd-job-store.ts';
import type { OrderWatch } from './order-watch.ts';
import type { JobCalls } from './job-calls.ts';

/** The part of its elector that a job uses. */
export interface JobDependencies extends Omit<EtcdJobStoreOptions, 'election' | 'line'> {
  readonly lineageTracker: EtcdJobStoreOptions['lineageTracker'] &
    Pick<LineageTracker, 'lineage' | 'onChange'>;
  readonly clock: Clock;
  readonly conditions: Conditions;
  readonly random: Random;
  readonly logger: Logger;
  readonly warn: Warn;
}

/** Everything that a job needs: its elector, its election, and the parts that all jobs of the elector share. */
export interface JobContext extends JobDependencies, Pick<EtcdJobStoreOptions, 'election'> {
  readonly id: NodeId;
  readonly line: () => readonly CandidateKey[];
  /** The present leadership, also while it is handed over. */
  readonly term: () => Term | undefined;
  readonly terms: (signal: AbortSignal) => AsyncGenerator<Term, void, undefined>;
  readonly calls: JobCalls;
  /** Undefined where no operator can give an order. */
  readonly orderWatch: OrderWatch | undefined;
}
