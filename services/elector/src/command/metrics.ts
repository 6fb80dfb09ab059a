/** What an elector's `/metrics` shows beside what every member does. Counted where it happens; everything else is read when scraped. */
import { Counter, Gauge, Histogram } from 'prom-client';
import type { Registry } from 'prom-client';
import type { ElectionName } from '@herald/core';
import type { Candidacy } from '../candidacy.ts';
import type { History } from '../history/index.ts';
import type { Meter } from '../meter.ts';

/** From a loopback round trip to the timeout of a renewal. */
const durationBucketsSeconds = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5];

/** Counts renewals and calls to etcd. */
export function createMeter(registry: Registry): Meter {
  const registers = [registry];
  const renewals = new Histogram({
    name: 'herald_elector_renewal_duration_seconds',
    help: 'Duration of lease renewals in etcd, including failed ones',
    labelNames: ['election', 'outcome'],
    buckets: durationBucketsSeconds,
    registers,
  });
  const calls = new Counter({
    name: 'herald_elector_etcd_calls_total',
    help: 'Calls to etcd; leases have a connection of their own',
    labelNames: ['connection', 'outcome'],
    registers,
  });
  return {
    renewed(election: ElectionName, outcome, durationMs) {
      renewals.observe({ election, outcome }, durationMs / 1_000);
    },
    etcdCall(connection, outcome) {
      calls.inc({ connection, outcome });
    },
  };
}

/** Shows how each candidacy stands at the moment of the scrape. */
export function exposeCandidacies(registry: Registry, candidacies: readonly Candidacy[]): void {
  const show = (name: string, help: string, valueOf: (candidacy: Candidacy) => number): void => {
    new Gauge({
      name: `herald_elector_${name}`,
      help,
      labelNames: ['election'],
      registers: [registry],
      collect() {
        for (const candidacy of candidacies) {
          this.set({ election: candidacy.election }, valueOf(candidacy));
        }
      },
    });
  };
  show('leading', '1 while this elector leads or hands over, by its own deadline', (each) =>
    Number(each.term !== undefined),
  );
  show('waiting', '1 while this elector is on standby', (each) => Number(each.state === 'waiting'));
  show('paused', '1 while this elector is paused by an operator', (each) =>
    Number(each.state === 'paused'),
  );
  show('trouble', '1 while this elector has a problem; "herald status" shows it', (each) =>
    Number(each.trouble !== ''),
  );
}

/** Shows when jobs are due, which all electors with the schedule know, and how their runs ended. */
export function exposeJobs(registry: Registry, candidacies: readonly Candidacy[]): void {
  new Gauge({
    name: 'herald_job_next_due_timestamp_seconds',
    help: 'The first due time of a job that was not begun yet, in seconds since 1970; in the past, if it is overdue',
    labelNames: ['election'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { election, jobProgress } of candidacies) {
        const dueMs = jobProgress?.nextDueMs;
        if (dueMs !== undefined) this.set({ election }, dueMs / 1_000);
      }
    },
  });
  new Counter({
    name: 'herald_job_runs_total',
    help: 'Runs of jobs that ended while this elector led; cut-off: its elector crashed or lost the leadership',
    labelNames: ['election', 'result'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { election, jobProgress } of candidacies) {
        for (const [result, count] of Object.entries(jobProgress?.ended ?? {})) {
          this.inc({ election, result }, count);
        }
      }
    },
  });
}

/** Shows whether this elector refuses what etcd holds. */
export function exposeHistory(
  registry: Registry,
  { history }: { readonly history: Pick<History, 'refusal'> },
): void {
  new Gauge({
    name: 'herald_elector_history_lost',
    help: '1 while this elector stays out of all elections because etcd lost its history',
    registers: [registry],
    collect() {
      this.set(Number(history.refusal !== undefined));
    },
  });
}
