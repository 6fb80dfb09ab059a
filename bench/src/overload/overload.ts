/**
 * Measures whether the load returns to normal after a fault: an outage of etcd under many clients,
 * and a stall in a fleet.
 */
import { oneOf } from '@herald/program';
import { countOption, defineBenchmark } from '../benchmark.ts';
import { stacked, type Table } from '../figures.ts';
import { ttlSeconds } from './cluster.ts';
import { measureOutage } from './outage.ts';
import { measureStall, processes } from './stall.ts';

export const overload = defineBenchmark({
  name: 'overload',
  description: 'whether clients and members calm down after an outage of etcd, and after a stall',
  options: {
    part: {
      flag: '--part <name>',
      schema: oneOf(['outage', 'outage-without-nodes', 'outage-with-nodes', 'stall']),
      optional: true,
      description: 'Only this part: outage, outage-without-nodes, outage-with-nodes or stall',
    },
    clients: countOption('clients', 1_000, 'Watching clients in the outage', { max: 2_000 }),
    nodes: countOption('nodes', 10, 'Gossip nodes in the outage with nodes', { max: 50 }),
    outageSeconds: countOption('outage-seconds', 10, 'How long etcd stands still', {
      min: ttlSeconds + 1,
    }),
    members: countOption('members', 400, 'Gossip nodes in the stall', {
      min: processes,
      max: 2_000,
    }),
    stallSeconds: countOption('stall-seconds', 8, 'How long a quarter of them stands still'),
    restSeconds: countOption(
      'rest-seconds',
      10,
      'How long the rest before the trouble is measured',
    ),
    afterSeconds: countOption('after-seconds', 60, 'How long the time after it is measured', {
      min: 5,
    }),
  },
  run: async (bench) => {
    const { part, nodes } = bench.options;
    const sides = {
      outage: [0, nodes],
      'outage-without-nodes': [0],
      'outage-with-nodes': [nodes],
    };
    const tables: Table[] = [];
    if (part !== 'stall') tables.push(await measureOutage(bench, sides[part ?? 'outage']));
    if (part === undefined || part === 'stall') tables.push(await measureStall(bench));
    return stacked(tables);
  },
});
