/**
 * Measures the CPU time that a call or a lookup costs its caller and its server, beside a baseline.
 * The two sides take turns in short slices, so that other load on the machine slows both alike.
 * Each process is counted from the start of a phase to its end, because its compiler and its
 * garbage collector go on working between its slices.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { oneOf } from '@herald/program';
import { temporaryFolder, TestbedError } from '@herald/testbed';
import { countOption, defineBenchmark } from '../benchmark.ts';
import { median } from '../figures.ts';
import { allThreadsUs } from '../hop/thread-cpu.ts';
import { makeKeys } from '../keys.ts';
import { Stage, type Side } from './stage.ts';

const callsPerSlice = 100;
const firstCalls = 1_000;

type Party = 'caller' | 'server';

interface Comparison {
  /** Starts Herald's side and the baseline. */
  readonly start: (stage: Stage) => Promise<[Side, Side]>;
  /** The titles of its rows in the table. */
  readonly shows: Partial<Record<Party, string>>;
  /** How many calls each side makes at a time. Default: 8. */
  readonly atOnce?: number;
}

const startVerified: Comparison['start'] = (stage) =>
  Promise.all([
    stage.service('verifiedFetch', 'http', true),
    stage.service('fetch', 'http', false),
  ]);

const comparisons = {
  fetch: {
    start: (stage) =>
      Promise.all([
        stage.service('clientFetch', 'http', true),
        stage.service('fetch', 'http', false),
      ]),
    shows: { caller: '`client.fetch`', server: 'HTTP guard' },
  },
  verify: {
    start: startVerified,
    shows: { caller: '`verify`, caller', server: '`verify`, leader' },
  },
  'verify-1': {
    start: startVerified,
    shows: { caller: '`verify`, 1 call, caller', server: '`verify`, 1 call, leader' },
    atOnce: 1,
  },
  'verify-64': {
    start: startVerified,
    shows: { caller: '`verify`, 64 calls, caller', server: '`verify`, 64 calls, leader' },
    atOnce: 64,
  },
  stub: {
    start: (stage) =>
      Promise.all([
        stage.service('leaderStub', 'grpc', true),
        stage.service('stub', 'grpc', false),
      ]),
    shows: { caller: 'gRPC stub', server: 'gRPC guard' },
  },
  grpc: { start: (stage) => stage.lookups('grpc'), shows: { server: 'node, gRPC' } },
  http: { start: (stage) => stage.lookups('http'), shows: { server: 'node, HTTP' } },
  dns: { start: (stage) => stage.lookups('dns'), shows: { server: 'node, DNS' } },
  etcd: {
    start: (stage) => Promise.all([stage.node('grpc'), stage.etcd()]),
    shows: { server: 'node, against etcd' },
  },
  cache: {
    start: async (stage) => {
      const [cache, etcd] = await Promise.all([stage.service('cache', 'http', true), stage.etcd()]);
      return [{ ...cache, times: 200 }, etcd];
    },
    shows: { caller: '`getLeader()`, against `etcd3`' },
  },
} satisfies Record<string, Comparison>;

type Name = keyof typeof comparisons;

const names = Object.keys(comparisons) as [Name, ...Name[]];

export const client = defineBenchmark({
  name: 'client',
  description: 'the CPU time of a call and of a lookup, beside the same without Herald',
  options: {
    row: {
      flag: '--row <name>',
      schema: oneOf(names),
      optional: true,
      description: `Only this comparison: ${names.join(', ')}`,
    },
    calls: countOption('calls', 3_000, 'Calls that warm up, and calls that are then counted', {
      min: callsPerSlice,
      max: 1_000_000,
    }),
    runs: countOption('runs', 1, 'Runs in new processes, whose medians are shown', {
      min: 1,
      max: 100,
    }),
  },
  run: async ({ log, options: { calls, row, runs }, signal }) => {
    await using folder = await temporaryFolder('herald-bench');
    const keys = await makeKeys(folder.path);
    const table = [['', `Node ${Number.parseInt(process.versions.node)}`, 'cold', 'µs']];
    for (const name of row === undefined ? names : [row]) {
      const { atOnce = 8, shows, start }: Comparison = comparisons[name];
      const cold: Costs[] = [];
      const warm: Costs[] = [];
      while (warm.length < runs) {
        await using stage = new Stage(keys);
        const sides = await start(stage);
        const firstSides = sides.map((side) => ({ ...side, times: 1 }));
        cold.push(await takeTurns(firstSides, firstCalls, atOnce, signal));
        await takeTurns(sides, calls, atOnce, signal);
        warm.push(await takeTurns(sides, calls, atOnce, signal));
      }
      for (const party of ['caller', 'server'] as const) {
        const both = (all: readonly Costs[]): string =>
          all.map((costs) => costs[party].map(figure).join(' against ')).join(', ');
        log(`${name}, ${party}: ${both(warm)} µs, cold ${both(cold)} µs`);
        const ratio = ({ [party]: [own = 0, baseline = 0] }: Costs): number => own / baseline;
        const columns = [
          warm.map(ratio),
          cold.map(ratio),
          warm.map((costs) => costs[party][0] ?? 0),
        ];
        const title = shows[party];
        if (title !== undefined)
          table.push([title, ...columns.map((values) => figure(median(values)))]);
      }
    }
    return table;
  },
});

/** CPU time of one call in microseconds, for each side. */
type Costs = Readonly<Record<Party, readonly number[]>>;

async function takeTurns(
  sides: readonly Side[],
  calls: number,
  atOnce: number,
  signal: AbortSignal,
): Promise<Costs> {
  const slices = Math.ceil(calls / callsPerSlice);
  const meters = (pidOf: (side: Side) => number | undefined) =>
    sides.map((side) => {
      const pid = pidOf(side);
      if (pid === undefined) throw new TestbedError('failed', 'etcd must run without Docker');
      const startUs = allThreadsUs(pid);
      return () => (allThreadsUs(pid) - startUs) / (slices * callsPerSlice * (side.times ?? 1));
    });
  const [callers, servers] = [meters((side) => side.caller.pid), meters((side) => side.serverPid)];
  for (let slice = 0; slice < slices; slice++) {
    signal.throwIfAborted();
    for (const { caller, perSecondMax, times = 1 } of sides) {
      const pause = perSecondMax && delay((1_000 * callsPerSlice) / perSecondMax);
      await Promise.all([caller.call('call', callsPerSlice * times, atOnce), pause]);
    }
  }
  return { caller: callers.map((read) => read()), server: servers.map((read) => read()) };
}

/** `312`, `1.05` or `0.0021`. */
function figure(value: number): string {
  if (value < 0.1) return value.toPrecision(2);
  return value.toFixed(value < 10 ? 2 : 0);
}
