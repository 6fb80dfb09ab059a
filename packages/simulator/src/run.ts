/** Plays one scenario on one cluster from one seed, and says how it ended. */
import { seededRandom } from '@herald/core';
import type { EngineTuning } from '@herald/core';
import { BrokenPromise } from './checks/broken-promise.ts';
import { scenarios } from './scenarios/index.ts';
import type { ScenarioName } from './scenarios/index.ts';
import type { Scenario } from './scenarios/scenario.ts';
import { Stage } from './stage.ts';
import type { Figures } from './stage.ts';

export interface SimulationPlan {
  readonly scenario: ScenarioName;
  readonly nodes: number;
  readonly seed: number;
}

export interface SimulationResult extends SimulationPlan {
  /** Why the run is broken; undefined when all promises held. */
  readonly broken: Error | undefined;
  readonly figures: Figures;
  readonly virtualSeconds: number;
  /** Of this process; on a busy machine it says more than the wall clock. */
  readonly cpuSeconds: number;
}

export interface RunHooks {
  /** Takes a line about what happens, with its virtual time. */
  readonly log?: (atMs: number, line: string) => void;
  /** For tests that break a rule on purpose. */
  readonly tuning?: Partial<EngineTuning>;
}

/** Keeps what a scenario draws for its conditions apart from what else the seed decides. */
const conditionsSalt = 0x0ddba11;

export function play(run: SimulationPlan, { log, tuning }: RunHooks = {}): SimulationResult {
  const usedBefore = process.cpuUsage();
  const scenario: Scenario = scenarios[run.scenario];
  const conditions = scenario.conditions?.(seededRandom(run.seed ^ conditionsSalt));
  const { nodes, seed } = run;
  const stage = new Stage({ nodes, seed, ...(tuning && { tuning }), ...conditions }, log);
  let broken: Error | undefined;
  try {
    stage.form();
    scenario.play(stage);
    stage.finish();
  } catch (error) {
    // An engine that throws breaks a promise too.
    broken = error instanceof Error ? error : new Error(String(error));
  }
  const { system, user } = process.cpuUsage(usedBefore);
  const { figures, nowMs } = stage;
  return {
    ...run,
    broken,
    figures,
    virtualSeconds: nowMs / 1000,
    cpuSeconds: (user + system) / 1e6,
  };
}

/** What became of a run; if it is broken, with the line that plays it again. */
export function verdictOf({
  broken,
  virtualSeconds,
  cpuSeconds,
  ...run
}: SimulationResult): string {
  if (broken === undefined) {
    const took = `${virtualSeconds.toFixed(1)} s of virtual time, ${cpuSeconds.toFixed(1)} s of CPU`;
    return `held: every check after every step; ${took}`;
  }
  const isPromise = broken instanceof BrokenPromise;
  const what = isPromise ? `${broken.code}: ${broken.message}` : (broken.stack ?? broken.message);
  const { nodes, seed, scenario } = run;
  const replay = `npm run sim -- --nodes ${nodes} --seed ${seed} --scenario ${scenario}`;
  return `broken after ${virtualSeconds.toFixed(3)} s: ${what}\nreplay: ${replay}`;
}
