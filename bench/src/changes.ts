/**
 * Compares how fast a change of leader spreads through Herald and through direct watches of etcd,
 * with the same number of processes.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { formatMs, labDefaults, spreadOf } from '@herald/lab';
import type { Spread } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import { eventually, openEtcd, startEtcd, temporaryFolder, TestbedError } from '@herald/testbed';
import type { EtcdCluster, TlsFiles } from '@herald/testbed';
import { countOption, defineBenchmark } from './benchmark.ts';
import type { BenchContext } from './benchmark.ts';
import { leaderWriter } from './etcd-ways.ts';
import { grouped, median, tableOf } from './figures.ts';
import { Followers } from './followers.ts';
import { makeEtcdKeys } from './keys.ts';

/** The time between changes, so that each can spread and the processes become idle again. */
const paceMs = 2_000;
/**
 * Changes that are not counted. Connections and Herald's tree must settle, and the JIT needs about
 * twenty changes to compile the code.
 */
const warmUps = 20;
/** No process is asked about a change while it may still be spreading. */
const quietMs = 300;

interface Measured {
  readonly changes: readonly Spread[];
  readonly connections: number | undefined;
  /** This side's p99 as a multiple of the direct watch's, with the same TLS setting. */
  readonly timesDirect?: number;
}

type Plan = BenchContext<{ readonly nodes: number; readonly changes: number }>;

export const changes = defineBenchmark({
  name: 'changes',
  description:
    'how fast a change of leader reaches N machines, through Herald and by direct watches',
  options: {
    nodes: countOption('nodes', 500, 'Gossip nodes, and direct watchers', { min: 2, max: 2_000 }),
    changes: countOption('changes', 7, `Changes that count, after ${warmUps} to warm up`),
  },
  run: async (bench) => {
    await using etcd = await openEtcd(bench);
    await using folder = await temporaryFolder('herald-bench');
    const tls = await makeEtcdKeys(folder.path);
    await using secureEtcd = await startEtcd({ tls, signal: bench.signal });
    const secure = await measurePair(bench, 'TLS', {
      herald: () => measureHerald(bench, etcd, false),
      direct: () => measureWatchers(bench, secureEtcd, tls.client),
    });
    const plain = await measurePair(bench, 'plain text', {
      herald: () => measureHerald(bench, etcd, true),
      direct: () => measureWatchers(bench, etcd),
    });
    const at = (share: keyof Spread) => (side: Measured) => formatMs(medianMs(side, share));
    return tableOf(
      { ...secure, ...plain },
      {
        'half of them know': at('p50Ms'),
        '99 % know (p99)': at('p99Ms'),
        'p99, times the direct watch': ({ timesDirect }) => timesDirect?.toFixed(2) ?? '–',
        'the last one knows': at('maxMs'),
        'connections to etcd': ({ connections }) => grouped(connections),
      },
    );
  },
});

/** Direct watchers are measured before and after Herald, in case the machine's speed changes. */
async function measurePair(
  { log }: Plan,
  form: string,
  measure: Readonly<Record<'herald' | 'direct', () => Promise<Measured>>>,
): Promise<Readonly<Record<string, Measured>>> {
  log(`direct watch, ${form}`);
  const before = await measure.direct();
  log(`Herald, ${form}`);
  const herald = await measure.herald();
  log(`direct watch, ${form}, again`);
  const after = await measure.direct();
  const direct = { ...after, changes: [...before.changes, ...after.changes] };
  const timesDirect = medianMs(herald, 'p99Ms') / medianMs(direct, 'p99Ms');
  return { [`Herald, ${form}`]: { ...herald, timesDirect }, [`direct watch, ${form}`]: direct };
}

function medianMs({ changes }: Measured, share: keyof Spread): number {
  return median(changes.map((spread) => spread[share]));
}

async function measureHerald(bench: Plan, etcd: EtcdCluster, insecure: boolean): Promise<Measured> {
  const { limits, options } = bench;
  const { nodes } = options;
  await using lab = await bench.startLab({ etcd, nodes, insecure });
  await lab.settle(limits);
  const measured = await atPace(bench, async () => {
    const { epoch } = await lab.stepDown('the bench');
    const { reached, spread } = await lab.awaitChange(epoch, limits);
    // The times are meaningless unless every node was reached.
    if (reached === nodes) return spread;
    throw new TestbedError('timeout', `${reached} of ${nodes} nodes heard of a change`);
  });
  return { changes: measured, connections: await etcd.countConnections() };
}

/** Times run from the sending of a put. */
async function measureWatchers(bench: Plan, etcd: EtcdCluster, tls?: TlsFiles): Promise<Measured> {
  const { nodes } = bench.options;
  const target = {
    endpoints: etcd.endpoints,
    clusterPath: 'herald-bench',
    election: 'direct',
    tls,
  };
  await using followers = new Followers(Math.ceil(nodes / labDefaults.nodesPerProcess));
  await followers.follow('plain-watch', nodes, { etcd: target });
  const connections = await etcd.countConnections();
  using writer = leaderWriter(target);
  const measured = await atPace(bench, async () => {
    const sentMs = monotonicNowMs();
    const id = String(sentMs);
    await writer.write(id);
    await delay(quietMs);
    const limits = { ...bench.limits, pollMs: quietMs };
    const arrivalsMs = await eventually(
      'all watchers to know',
      () => followers.sinceWhen(id),
      limits,
    );
    return spreadOf(arrivalsMs.map((atMs) => atMs - sentMs));
  });
  return { changes: measured, connections };
}

async function atPace(
  { options, signal }: Plan,
  makeChange: () => Promise<Spread | undefined>,
): Promise<readonly Spread[]> {
  const made: Spread[] = [];
  while (made.length < warmUps + options.changes) {
    const [spread] = await Promise.all([makeChange(), delay(paceMs, undefined, { signal })]);
    if (spread === undefined) throw new TestbedError('failed', 'a change reached nobody');
    made.push(spread);
  }
  return made.slice(warmUps);
}
