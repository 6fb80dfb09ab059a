/**
 * Three processes in many elections: Herald's electors with three nodes, with keys and in plain text, or programs with
 * etcd's own `concurrency` package.
 */
import { formatMs } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import {
  eventually,
  startEtcd,
  startProgram,
  temporaryFolder,
  TestbedError,
} from '@herald/testbed';
import type { EtcdServer, Program } from '@herald/testbed';
import { countOption, defineBenchmark } from '../benchmark.ts';
import type { BenchContext } from '../benchmark.ts';
import { percent, sum, tableOf, unknown, withUnit } from '../figures.ts';
import { buildGoProgram } from '../go-program.ts';
import { makeKeys } from '../keys.ts';
import { costsAtRest, electionNames, ElectionsCluster, ttlSeconds, warmUp } from './fleet.ts';

const contenderCount = 3;
const pollMs = 20;

interface Contender {
  readonly program: Program;
  /** How many elections it leads. */
  readonly leading: () => Promise<number>;
}

type Plan = BenchContext<{ readonly elections: number }>;
type Measured = Awaited<ReturnType<typeof measure>>;

export const elections = defineBenchmark({
  name: 'elections',
  description:
    'what many elections cost electors, nodes and etcd, and how soon they are taken over; beside ' +
    "it plain text, and etcd's own concurrency package if there is Go",
  options: {
    elections: countOption('elections', 1_000, 'How many elections', { max: 1_024 }),
  },
  run: async (bench) => {
    await using folder = await temporaryFolder('herald-bench');
    const concurrency = buildGoProgram('.', `${folder.path}/concurrency`);
    await makeKeys(`${folder.path}/keys`);
    bench.log('with keys');
    const keys = await measureHerald(bench, `${folder.path}/keys`);
    bench.log('plain text');
    const plain = await measureHerald(bench, undefined);
    bench.log('concurrency');
    const direct = concurrency && (await measureConcurrency(bench, concurrency));

    const cpuOf = (who: 'leader' | 'node' | 'standby') => (side: Measured) => {
      const [share, plainShare] = [side[who]?.cpu, plain[who]?.cpu];
      if (side !== keys || !share || !plainShare) return percent(share);
      return `${percent(share)} (${(share / plainShare).toFixed(1)} × plain)`;
    };
    return tableOf(
      { 'Herald, keys': keys, 'plain text': plain, ...(direct && { '`concurrency`': direct }) },
      {
        'all have a leader after': ({ allLeadMs }) => formatMs(allLeadMs),
        'requests to etcd, each second': ({ requests }) => requests.toFixed(1),
        'CPU of etcd at rest': ({ etcd }) => percent(etcd?.cpu),
        'CPU of the leader': cpuOf('leader'),
        'CPU of a standby': cpuOf('standby'),
        'CPU of the busier standby': ({ standby }) => percent(standby?.most?.cpu),
        'CPU of a node': cpuOf('node'),
        'CPU of the busiest node': ({ node }) => percent(node?.most?.cpu),
        'memory of a node': ({ node }) => withUnit(node?.rssMiB, 0, 'MiB'),
        'memory of the largest node': ({ node }) => withUnit(node?.most?.rssMiB, 0, 'MiB'),
        'all taken over, after `kill -9`': ({ takeoverMs }) => formatMs(takeoverMs),
        'all nodes know it': ({ knownMs }) => (knownMs === undefined ? unknown : formatMs(knownMs)),
      },
    );
  },
});

async function measureHerald(bench: Plan, keys: string | undefined): Promise<Measured> {
  await using etcd = await startEtcd({ signal: bench.signal });
  await using fleet = new ElectionsCluster(etcd.endpoint, keys);
  const elections = electionNames(bench.options.elections);
  const start = async (id: string): Promise<Contender> => {
    const program = fleet.startWorker(id);
    await fleet.startElector(program, { id, elections, lastWill: true });
    return { program, leading: () => program.call('leading') };
  };
  return await measure(bench, etcd, start, fleet);
}

async function measureConcurrency(bench: Plan, file: string): Promise<Measured> {
  await using etcd = await startEtcd({ signal: bench.signal });
  const programs: Program[] = [];
  try {
    return await measure(bench, etcd, (id) => {
      const words = [file, etcd.endpoint, id, `${bench.options.elections}`, `${ttlSeconds}`];
      const program = startProgram(words);
      programs.push(program);
      return { program, leading: () => Promise.resolve(Number(program.lines.at(-1)?.msg ?? 0)) };
    });
  } finally {
    await Promise.all(programs.map((program) => program[Symbol.asyncDispose]()));
  }
}

/** @param start Starts a contender, and resolves when the next one may start. */
async function measure(
  { options: { elections: wanted }, signal }: Plan,
  server: EtcdServer,
  start: (id: string) => Contender | Promise<Contender>,
  fleet?: ElectionsCluster,
) {
  const contenders: Contender[] = [];
  const countLed = (): Promise<number[]> =>
    Promise.all(
      contenders.filter(({ program }) => program.isRunning).map((each) => each.leading()),
    );
  const timeUntil = async (sinceMs: number, what: string, is: () => Promise<boolean> | boolean) => {
    await eventually(what, is, { pollMs, signal });
    return monotonicNowMs() - sinceMs;
  };
  const untilAllLead = (sinceMs: number): Promise<number> =>
    timeUntil(sinceMs, 'a leader in each election', async () => sum(await countLed()) === wanted);
  const untilNodesHeardOf = async (count: number, sinceMs: number): Promise<number | undefined> =>
    fleet && timeUntil(sinceMs, 'all nodes to know', () => fleet.haveNodesHeardOf(count));

  const beganMs = monotonicNowMs();
  for (let index = 1; index <= contenderCount; index++) contenders.push(await start(`e${index}`));
  const allLeadMs = await untilAllLead(beganMs);
  await fleet?.startNodes();
  await untilNodesHeardOf(wanted, beganMs);
  await warmUp(signal);

  const counts = await countLed();
  const first = contenders[counts.indexOf(Math.max(...counts))];
  const groups = [
    contenders.filter((each) => each === first).map(({ program }) => program),
    contenders.filter((each) => each !== first).map(({ program }) => program),
    fleet?.nodes ?? [],
    server.members,
  ].map((group) => group.map(({ pid }) => pid ?? 0));
  const [restSinceMs, requestsBefore] = [monotonicNowMs(), await requestsOf(server)];
  const [leader, standby, node, etcd] = await costsAtRest(groups, signal);
  const restSeconds = (monotonicNowMs() - restSinceMs) / 1_000;
  const requests = ((await requestsOf(server)) - requestsBefore) / restSeconds;
  if ((await countLed()).join() !== counts.join() || fleet?.haveNodesHeardOf(wanted + 1) === true) {
    throw new TestbedError('failed', 'leaders changed at rest');
  }

  const killedMs = monotonicNowMs();
  await first?.program.kill();
  const [takeoverMs, knownMs] = await Promise.all([
    untilAllLead(killedMs),
    untilNodesHeardOf(wanted + Math.max(...counts), killedMs),
  ]);
  return { allLeadMs, takeoverMs, knownMs, requests, leader, standby, node, etcd };
}

/**
 * The number of requests that etcd has received so far. Keep-alives are counted by their answers,
 * because from 3.6 on etcd also counts the end of each stream as a received message.
 */
async function requestsOf(etcd: EtcdServer): Promise<number> {
  const metrics = await (await fetch(`${etcd.endpoint}/metrics`)).text();
  const counters = metrics.matchAll(/^grpc_server_msg_(received|sent)_total\{(.*)\} (\S+)$/gm);
  const counted = [...counters].filter(
    ([, direction, labels = '']) => (direction === 'sent') === labels.includes('"LeaseKeepAlive"'),
  );
  return sum(counted.map(([, , , count]) => Number(count)));
}
