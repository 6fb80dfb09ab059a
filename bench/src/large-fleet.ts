/** Simulates fleets that are too large for one machine: how fast a change spreads, and what members send at rest. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { formatMs } from '@herald/lab';
import { lan, Stage, WireMeter, type Latency } from '@herald/simulator';
import { countOption, defineBenchmark } from './benchmark.ts';
import { grouped, median, percent, unknown } from './figures.ts';

const electors = [0, 1, 2];
const changeCount = 5;
/** Long enough for a change to reach everybody, and for a renewal to follow it. */
const changeMs = 1_500;
const settleMs = 10_000;
const restSeconds = 10;
const roundTripMs = 80;

/** The electors and half of the nodes are in region 0. */
const regionOf = (member: number): number => (member < electors.length ? 0 : member % 2);
const crosses = (from: number, to: number): boolean => regionOf(from) !== regionOf(to);
const twoRegions: Latency = {
  ...lan,
  distanceMs: (from, to) => (crosses(from, to) ? roundTripMs / 2 : 0),
};

export const largeFleet = defineBenchmark({
  name: 'large-fleet',
  description:
    'how a change spreads among thousands of members, and their traffic at rest, simulated',
  caption: 'Simulated, not measured.',
  options: {
    members: countOption('members', 5_000, 'The largest fleet; the others have 10 and 40 % of it', {
      min: 100,
      max: 5_000,
    }),
  },
  run: async ({ log, options, signal }) => {
    const table = [
      [
        'members',
        'all know a step-down',
        'most hops',
        'all know a crash',
        'bytes a second at rest',
        'between regions',
      ],
    ];
    const fleets = [
      [0.1, lan],
      [0.4, lan],
      [1, lan],
      [0.4, twoRegions],
    ] as const;
    for (const [share, latency] of fleets) {
      const members = Math.round(share * options.members);
      const name = grouped(members) + (latency === twoRegions ? ' in two regions' : '');
      log(name);
      // The simulation blocks this process, so signals are handled between the fleets.
      await nextTurn(undefined, { signal });
      table.push([name, ...simulate(members, latency)]);
    }
    return table;
  },
});

function simulate(members: number, latency: Latency): readonly string[] {
  const stage = new Stage({ nodes: members - electors.length, seed: 1, formed: true, latency });
  stage.form();
  stage.wait(settleMs);
  const { bytes, crossing } = trafficOf(stage);
  const changes = Array.from({ length: changeCount }, () => {
    const { afterMs, hops } = stage.elect({ withinMs: changeMs });
    if (afterMs.size < members) throw new Error(`a change reached only ${afterMs.size} members`);
    return { lastMs: Math.max(...afterMs.values()), hops: hops.at(-1) ?? 0 };
  });
  const crash = stage.loseLeader('crash-with-last-will');
  if (stage.spread.missing > 0) throw new Error(`a change missed ${stage.spread.missing} members`);
  return [
    formatMs(median(changes.map(({ lastMs }) => lastMs))),
    grouped(median(changes.map(({ hops }) => hops))),
    formatMs(Math.max(...crash.afterMs.values())),
    grouped(bytes / members / restSeconds),
    latency === twoRegions ? percent(crossing / bytes) : unknown,
  ];
}

function trafficOf(stage: Stage): { readonly bytes: number; readonly crossing: number } {
  const crossing = new WireMeter();
  stage.simulation.observers.push({
    sent: (member, message, to) => {
      if (crosses(member.index, to)) crossing.sent(member, message);
    },
  });
  stage.wire.start();
  crossing.start();
  stage.wait(restSeconds * 1_000);
  return { bytes: stage.wire.stop().bytes, crossing: crossing.stop().bytes };
}
