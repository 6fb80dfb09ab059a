import { formatMs } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import { TestbedError } from '@herald/testbed';
import { countOption, defineBenchmark } from './benchmark.ts';
import { withUnit } from './figures.ts';

/** The number of worker processes. One of them is killed. */
const groups = 4;
const idleSeconds = 20;

export const members = defineBenchmark({
  name: 'members',
  description: 'a fleet at rest, and how fast it notices that a quarter of it is gone, and back',
  options: {
    nodes: countOption('nodes', 500, 'Gossip nodes', { min: groups, max: 2_000 }),
    runs: countOption('runs', 3, 'How often a quarter is killed'),
  },
  run: async (bench) => {
    const { limits, signal } = bench;
    const { nodes, runs } = bench.options;
    const nodesPerProcess = Math.ceil(nodes / groups);
    await using lab = await bench.startLab({ nodes, nodesPerProcess });
    await lab.untilMembersAgree(0, limits);
    const allKnownMs = monotonicNowMs() - lab.allUpMs;
    await lab.settle(limits);
    await lab.untilConverged(limits);
    const idle = await lab.measureIdle(idleSeconds, signal);

    const group = lab.nodes.groups.at(-1);
    if (group === undefined) throw new TestbedError('failed', 'there are no nodes');
    const noticed: string[] = [];
    const back: string[] = [];
    const untilAgreed = async (gone: number, sinceMs = monotonicNowMs()): Promise<string> => {
      await lab.untilMembersAgree(gone, limits);
      return formatMs(monotonicNowMs() - sinceMs);
    };
    for (let run = 0; run < runs; run++) {
      const killed = group.nodes.length;
      const killedMs = monotonicNowMs();
      await group.worker.kill();
      noticed.push(await untilAgreed(killed, killedMs));
      await lab.nodes.restart(group, signal);
      back.push(await untilAgreed(0));
    }
    return [
      ['', `${nodes} nodes`],
      ['ready', formatMs(lab.readyMs)],
      ['every node lists all others, after the last one started', formatMs(allKnownMs)],
      ['CPU at rest, everything together', withUnit(idle.cpuCores, 2, 'cores')],
      ['memory, everything together', withUnit(idle.rssMiB, 0, 'MiB')],
      ['frames that a node sends each second: mean', idle.framesPerNodePerSecond.toFixed(1)],
      ['frames that a node sends each second: busiest', idle.framesOfBusiestPerSecond.toFixed(1)],
      ['a quarter killed: noticed by all others', noticed.join(', ')],
      ['started again: known to all', back.join(', ')],
    ];
  },
});
