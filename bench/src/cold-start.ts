/** Simulates a fleet whose members all start within seconds, and counts the handshakes that each one accepts. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SimulatedEtcd, Simulation } from '@herald/simulator';
import { countOption, defineBenchmark } from './benchmark.ts';
import { grouped, sum, timeWithin } from './figures.ts';

const electors = [0, 1, 2];
const startOverMs = 5_000;
const stepMs = 100;
const limitSeconds = 60;

export const coldStart = defineBenchmark({
  name: 'cold-start',
  description: 'how many handshakes the seeds accept if a whole fleet starts at once, simulated',
  caption: 'Simulated, not measured.',
  options: {
    members: countOption('members', 1_000, 'Members, of which three are electors', {
      min: 10,
      max: 5_000,
    }),
    seeds: countOption('seeds', 3, 'How many of them are the seeds of all'),
  },
  run: async (bench) => {
    const { members, seeds } = bench.options;
    const simulation = new Simulation({
      nodes: members - electors.length,
      electors: electors.length,
      sharedSeeds: Math.min(seeds, members),
      seed: 1,
      startOverMs,
    });
    const accepted = Array.from({ length: members }, () => 0);
    simulation.observers.push({
      stepped: ({ index }, { kind }) => {
        if (kind === 'link-accepted') accepted[index] = (accepted[index] ?? 0) + 1;
      },
    });
    simulation.run(1);
    new SimulatedEtcd(simulation, electors).runCampaigns();
    const agree = (): boolean =>
      simulation.members.every(({ engine }) => engine.memberCounts.live === members);
    while (!agree() && simulation.nowMs < limitSeconds * 1_000) {
      // The simulation blocks this process, so signals are handled between the steps.
      await nextTurn(undefined, { signal: bench.signal });
      simulation.run(simulation.nowMs + stepMs);
    }
    const agreedMs = agree() ? simulation.nowMs : undefined;
    if (agreedMs === undefined) bench.noteBroken(['the members do not all know each other']);
    return [
      ['members, seeds', `${grouped(members)}, ${seeds}`],
      ['handshakes accepted: mean', (sum(accepted) / members).toFixed(1)],
      ['handshakes accepted: busiest member', grouped(Math.max(...accepted))],
      ['all know each other after', timeWithin(agreedMs, limitSeconds)],
    ];
  },
});
