/** What a job needs from its elector and its election. */
import type { ElectionName, NodeId } from '@herald/core';
import type { ElectorContext } from '../campaign/context.ts';
import type { CandidateKey } from '../candidates/election-cache.ts';
import type { Term } from '../term/term.ts';
import type { OrderWatch } from './order-watch.ts';
import type { JobCalls } from './job-calls.ts';

/** Everything that a job needs: its elector, its election, and the parts that all jobs of the elector share. */
export interface JobContext extends ElectorContext {
  readonly election: ElectionName;
  readonly id: NodeId;
  readonly line: () => readonly CandidateKey[];
  /** The present leadership, also while it is handed over. */
  readonly term: () => Term | undefined;
  readonly terms: (signal: AbortSignal) => AsyncGenerator<Term, void, undefined>;
  readonly calls: JobCalls;
  /** Undefined where no operator can give an order. */
  readonly orderWatch: OrderWatch | undefined;
}
