/**
 * Compares a node's cost for elections that each have their own leader with its cost for one
 * election, and for as many elections of one leader.
 */
import { eventually, startEtcd, temporaryFolder, TestbedError } from '@herald/testbed';
import { countOption, defineBenchmark } from '../benchmark.ts';
import type { BenchContext } from '../benchmark.ts';
import { grouped, percent, tableOf, unknown, withUnit } from '../figures.ts';
import { makeKeys } from '../keys.ts';
import { costsAtRest, electionNames, Fleet, warmUp } from './fleet.ts';
import type { RestCost } from './fleet.ts';

/** A member trusts no more signing keys than this. */
const separateKeysMax = 64;

export const services = defineBenchmark({
  name: 'services',
  description: 'what many services with one election and an elector of their own cost a node',
  options: {
    services: countOption(
      'services',
      100,
      'How many services; all their electors share a process',
      {
        max: 100,
      },
    ),
  },
  run: async (bench) => {
    const names = electionNames(bench.options.services);
    const each = names.map((name) => [name]);
    const apart = each.slice(0, separateKeysMax);
    const plans = {
      'one election': { all: [electionNames(1)], hasSeparateKeys: false },
      [`${grouped(names.length)} of one service`]: { all: [names], hasSeparateKeys: false },
      [`${grouped(each.length)} services`]: { all: each, hasSeparateKeys: false },
      [`${grouped(apart.length)} services, separate keys`]: { all: apart, hasSeparateKeys: true },
    };
    const sides: Record<string, readonly RestCost[]> = {};
    for (const [title, plan] of Object.entries(plans)) {
      bench.log(title);
      sides[title] = await measure(bench, plan);
    }
    const cpuOf = (choose: (...shares: number[]) => number) => (nodes: readonly RestCost[]) => {
      const [share, alone] = [nodes, sides['one election'] ?? []].map((all) =>
        choose(...all.map(({ cpu }) => cpu ?? NaN)),
      );
      return share && alone ? `${percent(share)} (${(share / alone).toFixed(1)} ×)` : unknown;
    };
    return tableOf(sides, {
      'CPU of the idlest node': cpuOf(Math.min),
      'CPU of the busiest node': cpuOf(Math.max),
      'memory of the largest': (nodes) =>
        withUnit(Math.max(...nodes.map(({ rssMiB }) => rssMiB ?? 0)) || undefined, 0, 'MiB'),
    });
  },
});

interface Plan {
  /** The elections of each service. A standby publishes nothing at rest, so each has only its leader. */
  readonly all: readonly (readonly string[])[];
  readonly hasSeparateKeys: boolean;
}

/** @returns the cost of each node */
async function measure(
  { limits, signal }: BenchContext,
  { all, hasSeparateKeys }: Plan,
): Promise<readonly RestCost[]> {
  await using folder = await temporaryFolder('herald-bench');
  const named = hasSeparateKeys ? all.flatMap((_, index) => ['--elector', `e${index}`]) : [];
  const keys = await makeKeys(`${folder.path}/keys`, ...named);
  await using etcd = await startEtcd({ signal });
  await using fleet = new Fleet(etcd.endpoint, keys);
  const worker = fleet.startWorker('electors');
  for (const [index, elections] of all.entries()) {
    const id = `e${index}`;
    const plan = { id, elections, lastWill: false };
    await fleet.startElector(worker, plan, hasSeparateKeys ? id : 'elector');
  }
  await fleet.startNodes();
  await eventually('all nodes to know', () => fleet.haveNodesHeardOf(all.flat().length), limits);
  await warmUp(signal);
  const nodes = await costsAtRest(
    fleet.nodes.map(({ pid }) => [pid]),
    signal,
  );
  // A node that receives no renewals would look cheap.
  if ((await worker.call('leading')) !== all.flat().length) {
    throw new TestbedError('failed', 'some elections have no leader at rest');
  }
  return nodes;
}
