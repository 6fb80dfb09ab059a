/**
 * Measures the CPU time that a call costs its caller and its server, beside the same call without Herald.
 * The two sides take turns in short slices, so that other load on the machine slows both alike.
 * Each process is counted from the start of a phase to its end, because its compiler and its
 * garbage collector go on working between its slices.
 */
import { oneOf } from '@herald/program';
import { temporaryFolder } from '@herald/testbed';
import { countOption, defineBenchmark } from '../benchmark.ts';
import { allThreadsUs } from '../hop/thread-cpu.ts';
import { makeKeys } from '../keys.ts';
import type { Way } from './caller-worker.ts';
import type { ServerKind } from './server-worker.ts';
import { Stage, type Side } from './stage.ts';

const callsPerSlice = 100;
const callsAtOnce = 8;

type Party = 'caller' | 'server';

interface Comparison {
  readonly server: ServerKind;
  /** How Herald's side calls, and how the baseline does. */
  readonly ways: readonly [Way, Way];
  /** The titles of its rows in the table. */
  readonly shows: Partial<Record<Party, string>>;
}

const comparisons = {
  fetch: {
    server: 'hono',
    ways: ['clientFetch', 'fetch'],
    shows: { caller: '`client.fetch`', server: '`guard.respond`, in Hono' },
  },
  stub: {
    server: 'grpc',
    ways: ['leaderStub', 'stub'],
    shows: { caller: 'a gRPC stub', server: '`guard.unary`' },
  },
  middleware: {
    server: 'http',
    ways: ['clientFetch', 'fetch'],
    shows: { server: '`guard.middleware`, in `node:http`' },
  },
  verify: {
    server: 'http',
    ways: ['verifiedFetch', 'fetch'],
    shows: { caller: '`client.fetch` with `verify`', server: '`guard.middleware` with `verify`' },
  },
} satisfies Record<string, Comparison>;

type Name = keyof typeof comparisons;

const names = Object.keys(comparisons) as [Name, ...Name[]];

export const client = defineBenchmark({
  name: 'client',
  description: 'the CPU time of a call, beside the same call without Herald',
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
    runs: countOption(
      'runs',
      1,
      'Runs in new processes, of which the one with the median ratio is shown',
      {
        min: 1,
        max: 100,
      },
    ),
  },
  run: async ({ log, options: { calls, row, runs }, signal }) => {
    await using folder = await temporaryFolder('herald-bench');
    const keys = await makeKeys(folder.path);
    const rows: Record<Party, string[][]> = { caller: [], server: [] };
    for (const name of row === undefined ? names : [row]) {
      const { server, shows, ways }: Comparison = comparisons[name];
      const measured: Costs[] = [];
      while (measured.length < runs) {
        await using stage = new Stage(keys);
        const sides = await Promise.all(
          ways.map((way, index) => stage.side(way, server, index === 0)),
        );
        await takeTurns(sides, calls, signal);
        measured.push(await takeTurns(sides, calls, signal));
      }
      for (const party of ['caller', 'server'] as const) {
        const pairs = measured.map(({ [party]: [own = 0, plain = 0] }) => ({ own, plain }));
        const all = pairs.map(({ own, plain }) => `${micros(own)} against ${micros(plain)}`);
        log(`${name}, ${party}: ${all.join(', ')}`);
        // The row shows one run, because only its two sides have had the same machine.
        const ratioOf = ({ own, plain }: (typeof pairs)[number]): number => own / plain;
        const middle = pairs.toSorted((a, b) => ratioOf(a) - ratioOf(b))[Math.floor(runs / 2)];
        const title = shows[party];
        if (title === undefined || middle === undefined) continue;
        const figures = [micros(middle.own), micros(middle.plain), ratioOf(middle).toFixed(2)];
        rows[party].push([title, party === 'caller' ? 'caller' : 'leader', ...figures]);
      }
    }
    const head = ['CPU for each call', 'of the', 'with Herald', 'without', 'ratio'];
    return [head, ...rows.caller, ...rows.server];
  },
});

const micros = (us: number): string => `${us.toFixed(0)} µs`;

/** CPU time of one call in microseconds, for each side. */
type Costs = Readonly<Record<Party, readonly number[]>>;

async function takeTurns(
  sides: readonly Side[],
  calls: number,
  signal: AbortSignal,
): Promise<Costs> {
  const slices = Math.ceil(calls / callsPerSlice);
  const meters = (party: Party) =>
    sides.map(({ [party]: { pid } }) => {
      const startUs = allThreadsUs(pid);
      return () => (allThreadsUs(pid) - startUs) / (slices * callsPerSlice);
    });
  const [callers, servers] = [meters('caller'), meters('server')];
  for (let slice = 0; slice < slices; slice++) {
    signal.throwIfAborted();
    for (const { caller } of sides) await caller.call('call', callsPerSlice, callsAtOnce);
  }
  return { caller: callers.map((read) => read()), server: servers.map((read) => read()) };
}
