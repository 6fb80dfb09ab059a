/** `npm run sim`: plays scenarios and says whether the promises held. */
import { counted } from '@herald/core';
import { defineCommand, durationMs, heraldVersion, oneOf, wholeNumber } from '@herald/program';
import type { ProgramDefinition } from '@herald/program';
import { play, verdictOf } from './run.ts';
import type { SimulationResult } from './run.ts';
import { scenarioNames, scenarios } from './scenarios/index.ts';

const summaries = scenarioNames.map((name) => `${name}: ${scenarios[name].summary}.`);

const command = defineCommand({
  name: '',
  description:
    'Plays a scenario under virtual time, and checks the promises after each step. The same seed gives the same run. ' +
    `${summaries.join(' ')} Exit code 1: a promise was broken.`,
  options: {
    scenario: {
      flag: '--scenario <name>',
      schema: oneOf(scenarioNames),
      default: 'calm',
      description: 'What happens',
    },
    nodes: {
      flag: '--nodes <count>',
      schema: wholeNumber({ max: 20_000 }),
      optional: true,
      description: 'Beside three electors; default: 500, in a soak 100',
    },
    first: {
      flag: '--seed <number>',
      schema: wholeNumber({ min: 0, max: 2 ** 31 - 1 }),
      default: '1',
      description: 'Decides everything that is left to chance',
    },
    seeds: {
      flag: '--seeds <count>',
      schema: wholeNumber({ max: 100_000 }),
      default: '1',
      description: 'Play so many, from --seed on',
    },
    soak: {
      flag: '--soak <duration>',
      schema: durationMs({ minMs: 1_000 }),
      optional: true,
      description: 'Random scenarios, a new seed each, until the time is up',
    },
  },
  run: ({ options: { scenario, nodes, first, seeds, soak }, print }) => {
    const outcomes: SimulationResult[] = [];
    const untilMs = performance.now() + (soak ?? 0);
    const goesOn = (): boolean =>
      soak === undefined ? outcomes.length < seeds : performance.now() < untilMs;
    const isAlone = soak === undefined && seeds === 1;
    const log = (atMs: number, line: string): void => {
      if (isAlone) print(`${(atMs / 1000).toFixed(1).padStart(9)} s  ${line}\n`);
    };
    for (let seed = first; goesOn(); seed++) {
      const outcome =
        soak === undefined
          ? play({ scenario, nodes: nodes ?? 500, seed }, { log })
          : play({ scenario: 'random', nodes: nodes ?? 100, seed }, { log });
      outcomes.push(outcome);
      const figures = Object.entries(outcome.figures).map(([name, value]) => {
        return `${name} ${Number(value.toFixed(2))}`;
      });
      print(`seed ${seed}: ${figures.join(', ')}\n${verdictOf(outcome)}\n`);
    }
    const broken = outcomes.filter((each) => each.broken !== undefined).length;
    if (!isAlone) print(`${counted(outcomes.length, 'run')}, ${broken} broken\n`);
    return Promise.resolve(broken > 0 ? 1 : 0);
  },
});

export const program: ProgramDefinition = {
  name: 'npm run sim --',
  summary: command.description,
  version: heraldVersion,
  commands: [{ name: '', summary: '', load: () => Promise.resolve(command) }],
};
