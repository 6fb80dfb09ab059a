/** The metrics of an elector. The `herald elector` command and the library expose the same metrics. */
import type { ElectionName, HeldRecord } from '@herald/core';
import { exposeKeys, exposeMember, LeaderMeter, Metrics, samplesOf } from '@herald/member/metrics';
import type { Credentials, EtcdMaterial } from '@herald/wire';
import { runtimeOf } from './candidacy.ts';
import type { CandidacyRuntime } from './candidacy-runtime.ts';
import type { Elector } from './elector.ts';
import type { Meter } from './report/meter.ts';

/** The buckets range from a loopback round trip to the timeout of a renewal. */
const durationBucketsSeconds = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5];

/** The gauges that are 0 or 1 in each election. */
const flags: Record<string, readonly [help: string, isSet: (each: CandidacyRuntime) => boolean]> = {
  leading: [
    '1 while this elector is the leader by its own clock, including during a hand-over',
    ({ campaign }) => campaign.term !== undefined,
  ],
  waiting: ['1 while this elector is on standby', ({ campaign }) => campaign.state === 'waiting'],
  paused: [
    '1 while this elector is paused by an operator',
    ({ campaign }) => campaign.state === 'paused',
  ],
  trouble: [
    '1 while this elector has a problem; "herald status" has the details',
    ({ problem }) => problem !== undefined,
  ],
};

/** Counts an elector's events, starting before the `Elector` exists. All other metrics are read at scrape time. */
export class ElectorMeter implements Meter {
  readonly #metrics = new Metrics();
  readonly #leaderMeter = new LeaderMeter(this.#metrics);
  readonly #observeRenewal = this.#metrics.histogram(
    'herald_elector_renewal_duration_seconds',
    'Duration of lease renewals in etcd, including failed ones',
    durationBucketsSeconds,
  );
  readonly #countCall = this.#metrics.events(
    'herald_elector_etcd_calls_total',
    'Calls to etcd, on the connection for data or the one for leases',
  );
  readonly #pledgeRounds = { ok: 0, failed: 0 };
  readonly #unplannedTakeoverCounts = new Map<ElectionName, number>();
  readonly #refusedMs = new Map<ElectionName, number>();
  #lateRenewalCount = 0;
  #revocationCount = 0;

  applied(held: HeldRecord, isChange: boolean): void {
    this.#leaderMeter.applied(held, isChange);
  }

  renewed(election: ElectionName, outcome: string, durationMs: number): void {
    this.#observeRenewal({ election, outcome }, durationMs / 1_000);
  }

  renewedLate(): void {
    this.#lateRenewalCount++;
  }

  tookOverUnplanned(election: ElectionName): void {
    this.#unplannedTakeoverCounts.set(
      election,
      1 + (this.#unplannedTakeoverCounts.get(election) ?? 0),
    );
  }

  tookOverAfterRefusal(election: ElectionName, refusedMs: number): void {
    this.#refusedMs.set(election, refusedMs + (this.#refusedMs.get(election) ?? 0));
  }

  askedForPledges(outcome: 'ok' | 'failed'): void {
    this.#pledgeRounds[outcome]++;
  }

  revoked(): void {
    this.#revocationCount++;
  }

  etcdCall(connection: string, outcome: string): void {
    this.#countCall({ connection, outcome });
  }

  /** Returns all metrics of the elector that was started with this meter. Call this only once. */
  expose(elector: Elector, keys: Credentials, etcdTls?: () => EtcdMaterial): Metrics {
    const { lineageTracker, member } = elector;
    const elections = elector.elections.map((each) => runtimeOf(each));
    const metrics = this.#metrics;
    this.#leaderMeter.expose(member);
    exposeKeys(metrics, keys, etcdTls);
    exposeMember(metrics, member);
    for (const [name, [help, isSet]] of Object.entries(flags))
      metrics.gauge(`herald_elector_${name}`, help, byElection(elections, isSet));
    exposeJobs(metrics, elections);
    metrics.counter(
      'herald_elector_late_renewals_total',
      'Renewals that succeeded after 60 % of the lease had passed; the log names the cause',
      () => [{ value: this.#lateRenewalCount }],
    );
    metrics.counter(
      'herald_elector_unplanned_changes_total',
      'Takeovers by this elector, except after a shutdown, step-down or pause; "herald history" shows the causes',
      byElection(elections, ({ election }) => this.#unplannedTakeoverCounts.get(election) ?? 0),
    );
    // The successor counts, because a leader that shuts down is not scraped again.
    metrics.counter(
      'herald_elector_hand_over_seconds_total',
      "Time for which this elector's predecessors refused new work while they handed over",
      byElection(elections, ({ election }) => (this.#refusedMs.get(election) ?? 0) / 1_000),
    );
    metrics.counter(
      'herald_elector_pledge_rounds_total',
      'Times that this leader asked its backers for pledges. The outcome is ok if all of them pledged',
      () => samplesOf('outcome', this.#pledgeRounds),
    );
    metrics.counter(
      'herald_elector_revocations_total',
      'Long leases that this elector revoked, because their pulse was missing',
      () => [{ value: this.#revocationCount }],
    );
    metrics.gauge(
      'herald_elector_history_lost',
      '1 while this elector stays out of all elections because etcd lost its history',
      () => [{ value: Number(lineageTracker.refusal !== undefined) }],
    );
    return metrics;
  }
}

function byElection(
  candidacies: readonly CandidacyRuntime[],
  read: (each: CandidacyRuntime) => boolean | number,
) {
  return () =>
    candidacies.map((each) => ({ labels: { election: each.election }, value: Number(read(each)) }));
}

/** Adds metrics for jobs' due times and run results. Every elector with the schedule reports the due times. */
function exposeJobs(metrics: Metrics, candidacies: readonly CandidacyRuntime[]): void {
  metrics.gauge(
    'herald_job_next_due_timestamp_seconds',
    "Due time of a job's next run, in seconds since 1970. It is in the past if the job is overdue",
    () =>
      candidacies.flatMap(({ election, job }) => {
        const dueMs = job.current?.report.progress.nextDueMs;
        return dueMs === undefined ? [] : [{ labels: { election }, value: dueMs / 1_000 }];
      }),
  );
  metrics.counter(
    'herald_job_runs_total',
    "Job runs that ended while this elector led. cut-off means that the run's elector crashed or lost the leadership",
    () =>
      candidacies.flatMap(({ election, job }) =>
        samplesOf('result', job.current?.report.progress.ended ?? {}).map(({ labels, value }) => ({
          labels: { election, ...labels },
          value,
        })),
      ),
  );
}
