/**
 * Holds what all jobs of one elector share, and handles operators' requests about any job of the
 * cluster. Runs are read from etcd on request, because gossip would send each to the whole fleet.
 */
import type { ElectionName } from '@herald/core';
import type { JobInfo, JobOrderRequest, ListedJob } from '@herald/wire';
import type { Campaign } from '../campaign/campaign.ts';
import type { ElectorContext } from '../campaign/context.ts';
import { ElectorError } from '../errors.ts';
import type { JobRef } from './etcd-job-store.ts';
import { ElectionJob } from './election-job.ts';
import { forgetRuns, giveOrder } from './give-order.ts';
import { JobCalls } from './job-calls.ts';
import { listJobs, readJobInfo } from './job-info.ts';
import { OrderWatch } from './order-watch.ts';

export type ElectorJobsOptions = Omit<JobRef, 'election' | 'lineageTracker'> &
  Pick<ElectorContext, 'clock' | 'lineageTracker' | 'logger'>;

export class ElectorJobs {
  readonly #options: ElectorJobsOptions;
  readonly #calls: JobCalls;
  readonly #orderWatch: OrderWatch | undefined;

  /** @param renewal See `JobCalls`. An elector in memory has no renewals, and takes no orders. */
  constructor(options: ElectorJobsOptions, renewal?: () => Promise<unknown> | undefined) {
    this.#options = options;
    this.#calls = new JobCalls(renewal);
    this.#orderWatch = renewal && new OrderWatch(options);
  }

  /** Makes the job of the campaign's election. */
  add(campaign: Campaign, context: ElectorContext): ElectionJob {
    return new ElectionJob({
      ...context,
      calls: this.#calls,
      election: campaign.election,
      id: campaign.profile.id,
      line: () => campaign.candidates,
      orderWatch: this.#orderWatch,
      term: () => campaign.term,
      terms: (signal) => campaign.terms(signal),
    });
  }

  /** When the job is due, and its last runs. */
  info(election: ElectionName): Promise<JobInfo> {
    return readJobInfo({ ...this.#options, election });
  }

  /** See `listJobs`. */
  list(): Promise<readonly ListedJob[]> {
    return listJobs(this.#options);
  }

  /** See `giveOrder`. */
  async order({ election, order }: JobOrderRequest, by: string): Promise<JobInfo> {
    const { clock, lineageTracker } = this.#options;
    // Refuse orders while etcd's history is in doubt, because an ordered run would be dropped when
    // an operator raises the lineage.
    if (lineageTracker.refusal !== undefined)
      throw new ElectorError('JOB_REFUSED', lineageTracker.refusal);
    return giveOrder({ ...this.#options, election }, order, { by, atMs: clock.dayMs() });
  }

  /** See `forgetRuns`. */
  forget(election: ElectionName): Promise<JobInfo> {
    return forgetRuns({ ...this.#options, election }, this.#options.clock.dayMs());
  }
}
