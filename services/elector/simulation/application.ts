/**
 * The simulated program around an elector. It has a job and leadership loops, changes its metadata,
 * and remembers its last request.
 */
import type { ElectionName } from '@herald/core';
import { BrokenPromise } from '@herald/simulator';
import type { JobOrderRequest } from '@herald/wire';
import { HandOverChecks, type Asker } from './hand-over-checks.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';
import { runtimeOf, type Candidacy } from '#src/candidacy';
import type { DueRun } from '#src/jobs/index';
import type { ElectorRuntime } from '#src/runtime';

interface ApplicationOptions {
  /** The election that has the job. */
  readonly election: ElectionName;
  readonly retry: boolean;
  /** How long a run takes. */
  readonly runMs: () => number;
  /**
   * How long a piece of work takes in the program's leadership loops. Default: the program has no
   * loops.
   */
  readonly pieceMs?: (() => number) | undefined;
  /** The option of its elector. */
  readonly stopTimeoutMs?: number | undefined;
}

export class Application {
  readonly machine: Machine;
  /** The values that this process has proclaimed last. */
  readonly loads = new Map<ElectionName, string>();
  /** All runs that were begun on this machine, across restarts. */
  readonly runs: DueRun[] = [];
  readonly #world: World;
  readonly #options: ApplicationOptions;
  #schedule: AbortController | undefined;
  #running: DueRun | undefined;
  #checks: HandOverChecks | undefined;

  constructor(world: World, machine: Machine, options: ApplicationOptions) {
    this.machine = machine;
    this.#world = world;
    this.#options = options;
    const { pieceMs, stopTimeoutMs } = options;
    machine.onStart = (runtime, { process }) => {
      const checks = new HandOverChecks(machine.id, process, stopTimeoutMs, world.report);
      this.#checks = checks;
      for (const candidacy of runtime.candidacies.values()) {
        void checks.follow(runtimeOf(candidacy).campaign.terms());
        if (pieceMs !== undefined) void this.#loop(candidacy, pieceMs);
      }
      this.loads.clear();
      this.#running = undefined;
      this.#setSchedule(runtime);
    };
  }

  /** The election that has the job. */
  get election(): ElectionName {
    return this.#options.election;
  }

  proclaim(election: ElectionName, load: string, delayMs = 0): void {
    this.machine.call(({ candidacies }) => {
      this.loads.set(election, load);
      return candidacies.get(election)?.proclaim({ metadata: { load } });
    }, delayMs);
  }

  /** Gives an order through this elector, as an operator would. */
  order(order: JobOrderRequest['order'], delayMs = 0): void {
    const { election } = this.#options;
    this.machine.call((runtime) => runtime.jobs.order({ election, order }, 'operator'), delayMs);
  }

  /**
   * Makes a call that gives up a leadership. `asker` tells the checks how long the call should
   * wait for work in progress.
   */
  giveUp(asker: Asker, act: (runtime: ElectorRuntime) => unknown, delayMs = 0): void {
    this.machine.call((runtime) => this.#checks?.during(asker, () => act(runtime)), delayMs);
  }

  /**
   * Ends the job's schedule, and sets it again after `gapMs`. With 0, both happen in the same turn
   * of the event loop.
   */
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

  async #loop(candidacy: Candidacy, pieceMs: () => number): Promise<void> {
    const { process } = this.machine.life;
    for await (const { isLeader } of candidacy.leadership()) {
      let hasEnded = false;
      this.#checks?.note({ isLeader, what: 'a loop', isOfJob: false, hasEnded: () => hasEnded });
      while (isLeader()) await process.sleep(pieceMs());
      hasEnded = true;
    }
  }

  async #work(run: DueRun): Promise<void> {
    const { retry, runMs } = this.#options;
    const { id, life } = this.machine;
    const checked = this.#world.jobChecks.began(this.machine, run, retry ? 3 : 1);
    const { isLeader } = run;
    let hasReturned = false;
    const ends = { hasEnded: checked.isSettled, hasReturned: () => hasReturned };
    this.#checks?.note({ isLeader, what: 'a run', isOfJob: true, ...ends });
    if (this.#running?.isLeader === isLeader) {
      this.#world.report(new BrokenPromise('P11', `${id} began a run beside its last one`));
    }
    this.runs.push(run);
    this.#running = run;
    await life.process.sleep(runMs());
    hasReturned = true;
    checked.returned();
    if (this.#running === run) this.#running = undefined;
  }
}
