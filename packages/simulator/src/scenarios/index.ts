/** The faults that the gossip simulator can play, such as crashes, partitions and lying members, by name. */
import { churn } from './churn.ts';
import { calm, pauses, services } from './conditions.ts';
import { crashThird, crowdedCrash, powerLossThird, rack } from './deaths.ts';
import { liars } from './liars.ts';
import { random } from './mixture.ts';
import { overload, overloadServices } from './overload.ts';
import { partition, zones } from './partitions.ts';
import type { Scenario } from './scenario.ts';
import { leaderDies, vouching } from './successions.ts';

export const scenarios = {
  calm,
  'leader-dies': leaderDies,
  vouching,
  pauses,
  services,
  partition,
  zones,
  rack,
  'crash-third': crashThird,
  'power-loss-third': powerLossThird,
  'crowded-crash': crowdedCrash,
  overload,
  'overload-services': overloadServices,
  liars,
  churn,
  random,
} as const satisfies Record<string, Scenario>;

export type ScenarioName = keyof typeof scenarios;

export const scenarioNames = Object.keys(scenarios) as [ScenarioName, ...ScenarioName[]];
