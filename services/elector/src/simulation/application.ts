/** The program around an elector: it has a job, changes its metadata, and remembers what it asked for last. */
import type { ElectionName } from '@herald/core';
import { BrokenPromise } from '@herald/simulator';
import type { DueRun } from '../jobs/index.ts';
import type { ElectorRuntime } from '../runtime.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';

export interface ApplicationOptions {
  /** The election that has the job. */
  readonly election: ElectionName;
  readonly retry: boolean;
  /** How long a run takes. */
  readonly runMs: () => number;
}

export class Application {
  readonly machine: Machine;
  /** What this life has proclaimed last. */
  readonly loads = new Map<ElectionName, string>();
  /** All that were begun here, in any life. */
  readonly runs: DueRun[] = [];
  readonly #world: World;
  readonly #options: ApplicationOptions;
  #schedule: AbortController | undefined;
  #running: DueRun | undefined;

  constructor(world: World, machine: Machine, options: ApplicationOptions) {
    this.machine = machine;
    this.#world = world;
    this.#options = options;
    machine.onStart = (runtime) => {
      this.loads.clear();
      this.#running = undefined;
      this.#setSchedule(runtime);
    };
  }

  proclaim(election: ElectionName, load: string, delayMs = 0): void {
    this.machine.call(({ candidacies }) => {
      this.loads.set(election, load);
      return candidacies.get(election)?.proclaim({ metadata: { load } });
    }, delayMs);
  }

  /** Ends its schedule, and sets it again after that time; 0: in the same turn. */
  reschedule(gapMs: number): void {
    this.machine.call((runtime) => {
      const ended = this.#schedule;
      if (ended?.signal.aborted !== false) return;
      ended.abort();
      if (gapMs === 0) this.#setSchedule(runtime);
      else this.machine.call(() => this.#setSchedule(runtime), gapMs);
    });
  }

  #setSchedule({ candidacies }: ElectorRuntime): void {
    const { election, retry } = this.#options;
    this.#schedule = new AbortController();
    const { signal } = this.#schedule;
    try {
      candidacies.get(election)?.schedule('* * * * *', (run) => this.#work(run), { retry, signal });
    } catch (error) {
      this.#world.report(error);
    }
  }

  async #work(run: DueRun): Promise<void> {
    const { retry, runMs } = this.#options;
    const { id, life } = this.machine;
    const finished = this.#world.jobChecks.began(this.machine, run, retry ? 3 : 1);
    if (this.#running?.signal === run.signal) {
      this.#world.report(new BrokenPromise('P11', `${id} began a run beside its last one`));
    }
    this.runs.push(run);
    this.#running = run;
    await life.process.sleep(runMs());
    finished();
    if (this.#running === run) this.#running = undefined;
  }
}
