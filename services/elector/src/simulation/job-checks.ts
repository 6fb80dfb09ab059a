/** P11, checked from outside: against the runs that applications begin, and against each record that is written to etcd. */
import type { ElectionName } from '@herald/core';
import { BrokenPromise } from '@herald/simulator';
import { formatTime, jobKey, readJob } from '../jobs/index.ts';
import type { DueRun, Run } from '../jobs/index.ts';
import { clusterPath } from './lines.ts';
import type { Machine } from './machine.ts';
import type { Surroundings } from './surroundings.ts';

export interface CheckedRun {
  readonly returned: () => void;
  /** Whether it has returned, and its result is in etcd unless it was told to stop. */
  readonly isSettled: () => boolean;
}

export class JobChecks {
  readonly #report: Surroundings['report'];
  /** The epoch that has claimed each attempt. */
  readonly #claims = new Map<string, bigint>();
  readonly #runs = new Map<string, 'begun' | 'finished' | 'told'>();
  readonly #recorded = new Set<string>();

  constructor(
    { etcd, report }: Pick<Surroundings, 'etcd' | 'report'>,
    elections: readonly ElectionName[],
  ) {
    this.#report = report;
    const keys = new Set(elections.map((each) => jobKey(clusterPath, each)));
    etcd.model.onChange(({ key, value }) => {
      const record = keys.has(key.toString()) ? readJob(String(value)) : undefined;
      const last = record?.runs.at(-1);
      if (record !== undefined && last !== undefined) this.#written(last, record.lineage);
    });
  }

  get runCount(): number {
    return this.#runs.size;
  }

  began({ id, life: { process } }: Machine, run: DueRun, attemptsMax: number): CheckedRun {
    const { attempt, due, token } = run;
    const name = nameOf({ attempt, dueMs: due.getTime() }, token.lineage);
    if (this.#runs.has(name)) this.#break(`${id} began ${name} a second time`);
    if (this.#claims.get(name) !== token.epoch) this.#break(`${id} began ${name} without a claim`);
    if (attempt > attemptsMax) this.#break(`${id} began ${name}`);
    if (!run.isLeader()) this.#break(`${id} began ${name}, and does not lead`);
    if (attempt === 1 && due.getTime() > process.dayMs())
      this.#break(`${id} began ${name} before its time`);
    this.#runs.set(name, 'begun');
    return {
      returned: () => this.#runs.set(name, run.isLeader() ? 'finished' : 'told'),
      isSettled: () => this.#runs.get(name) === 'told' || this.#recorded.has(name),
    };
  }

  #written(run: Run, lineage: number): void {
    const name = nameOf(run, lineage);
    if ((this.#claims.get(name) ?? run.epoch) !== run.epoch)
      this.#break(`${run.by} claimed ${name} a second time`);
    this.#claims.set(name, run.epoch);
    if (run.result === 'ok') this.#recorded.add(name);
    if (run.result === 'ok' && this.#runs.get(name) !== 'finished')
      this.#break(`${name} is recorded as ok, and has not finished, or was told to stop`);
  }

  #break(message: string): void {
    this.#report(new BrokenPromise('P11', message));
  }
}

/** With its lineage, because a restore loses the record of what has run. */
function nameOf({ attempt, dueMs }: Pick<Run, 'attempt' | 'dueMs'>, lineage: number): string {
  return `attempt ${attempt} at ${formatTime(dueMs)} in lineage ${lineage}`;
}
