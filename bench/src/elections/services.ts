/**
 * Compares a node's cost for elections that each have their own leader with its cost for as many
 * elections of one leader.
 */
import { eventually, startEtcd, temporaryFolder, TestbedError } from '@herald/testbed';
import { countOption, defineBenchmark } from '../benchmark.ts';
import type { BenchContext } from '../benchmark.ts';
import { grouped, percent, withUnit } from '../figures.ts';
import { makeKeys } from '../keys.ts';
import { costsAtRest, electionNames, Fleet, warmUp } from './fleet.ts';
import type { RestCost } from './fleet.ts';

export const services = defineBenchmark({
  name: 'services',
  description: 'what many services with one election and an elector of their own cost a node',
  options: {
    services: countOption('services', 30, 'How many services; all their electors share a process', {
      max: 100,
    }),
  },
  run: async (bench) => {
    await using folder = await temporaryFolder('herald-bench');
    const keys = `${folder.path}/keys`;
    await makeKeys(keys);
    const names = electionNames(bench.options.services);
    const count = grouped(names.length);
    return await bench.compare(
      {
        'one election': () => measure(bench, keys, [electionNames(1)]),
        [`${count} of one service`]: () => measure(bench, keys, [names]),
        [`${count} services`]: () =>
          measure(
            bench,
            keys,
            names.map((name) => [name]),
          ),
      },
      {
        'CPU of a node': (node) => percent(node?.cpu),
        'memory of a node': (node) => withUnit(node?.rssMiB, 0, 'MiB'),
      },
    );
  },
});

/** @param all The elections of each service. A standby publishes nothing at rest, so each has only its leader. */
async function measure(
  { limits, signal }: BenchContext,
  keys: string,
  all: readonly (readonly string[])[],
): Promise<RestCost | undefined> {
  await using etcd = await startEtcd({ signal });
  await using fleet = new Fleet(etcd.endpoint, keys);
  const worker = fleet.startWorker('electors');
  for (const [index, elections] of all.entries()) {
    await fleet.startElector(worker, { id: `e${index}`, elections, lastWill: false });
  }
  await fleet.startNodes();
  await eventually('all nodes to know', () => fleet.haveNodesHeardOf(all.flat().length), limits);
  await warmUp(signal);
  const [node] = await costsAtRest([fleet.nodes.map(({ pid }) => pid)], signal);
  // A node that receives no renewals would look cheap.
  if ((await worker.call('leading')) !== all.flat().length) {
    throw new TestbedError('failed', 'some elections have no leader at rest');
  }
  return node;
}
