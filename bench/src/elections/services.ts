/**
 * Compares a node's cost for elections that each have their own leader with its cost for one
 * election, and for as many elections of one leader.
 */
import { createGrpcTransport } from '@herald/client';
import { parseAddress, parseElectionName } from '@herald/core';
import { eventually, temporaryFolder, TestbedError } from '@herald/testbed';
import { countOption, defineBenchmark, type BenchContext } from '../benchmark.ts';
import { grouped, percent, tableOf, unknown, withUnit } from '../figures.ts';
import { makeKeys } from '../keys.ts';
import { costsAtRest, electionNames, ElectionsCluster, warmUp, type RestCost } from './fleet.ts';
import { publisherCount, Publishers } from './publishers.ts';

export const services = defineBenchmark({
  name: 'services',
  description: 'what many services with one election and an elector of their own cost a node',
  options: {
    services: countOption('services', 100, 'How many services', {
      max: 1_000,
    }),
  },
  run: async (bench) => {
    const names = electionNames(bench.options.services);
    const each = names.map((name) => [name]);
    const plans = {
      'one election': { all: [electionNames(1)], hasSeparateKeys: false },
      [`${grouped(names.length)} of one service`]: { all: [names], hasSeparateKeys: false },
      [`${grouped(each.length)} services`]: { all: each, hasSeparateKeys: false },
      'with separate keys': { all: each, hasSeparateKeys: true },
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
  /** The elections of each service. */
  readonly all: readonly (readonly string[])[];
  readonly hasSeparateKeys: boolean;
}

/** @returns the cost of each node */
async function measure(
  { limits, signal }: BenchContext,
  { all, hasSeparateKeys }: Plan,
): Promise<readonly RestCost[]> {
  await using folder = await temporaryFolder('herald-bench');
  const signers = Array.from({ length: publisherCount }, (_, index) =>
    hasSeparateKeys ? `e${index}` : 'elector',
  );
  const named = hasSeparateKeys ? signers.flatMap((name) => ['--elector', name]) : [];
  const keys = await makeKeys(`${folder.path}/keys`, ...named);
  await using publishers = new Publishers();
  await publishers.start(keys, signers);
  await using fleet = new ElectionsCluster('', keys);
  await fleet.startNodes(publishers.addresses);
  for (const [service, elections] of all.entries()) publishers.lead(service, elections);
  await eventually('all nodes to know', () => fleet.haveNodesHeardOf(all.flat().length), limits);
  // A node handles few messages, so its code takes twice as long to be compiled.
  await warmUp(signal);
  await warmUp(signal);
  const nodes = await costsAtRest(
    fleet.nodes.map(({ pid }) => [pid]),
    signal,
  );
  await checkCurrent(fleet, keys, all.flat(), signal);
  return nodes;
}

/** A node that receives no renewals would look cheap. */
async function checkCurrent(
  fleet: ElectionsCluster,
  keys: string,
  elections: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  await using transport = createGrpcTransport({ keys: `${keys}/client` });
  for (const node of fleet.nodes) {
    const address = parseAddress(String(node.loggedSoFar('node ready')[0]?.['address']));
    for (const name of elections) {
      const request = { election: parseElectionName(name), minVersion: undefined };
      const { status } = await transport.lookup(address, request, { signal });
      if (status !== 'current') throw new TestbedError('failed', `${name} is ${status} at rest`);
    }
  }
}
