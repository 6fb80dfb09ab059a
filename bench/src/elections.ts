/** Three processes in many elections, each a Herald elector, or a program with etcd's own `concurrency` package. */
import { spawnSync } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { formatMs } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import {
  eventually,
  startEtcd,
  startProgram,
  temporaryFolder,
  TestbedError,
  totalUsage,
  Worker,
} from '@herald/testbed';
import type { EtcdServer, Program } from '@herald/testbed';
import { countOption, defineBenchmark } from './benchmark.ts';
import type { BenchContext } from './benchmark.ts';
import type { ElectorWorker } from './elector-worker.ts';
import { grouped, withUnit } from './figures.ts';

const contenderCount = 3;
const ttlSeconds = 3;
/** What the first moments cost is not measured. */
const warmUpMs = 5_000;
const restMs = 15_000;

interface Contender {
  readonly program: Program;
  /** How many elections it leads. */
  readonly leading: () => Promise<number>;
}

/** Starts a contender, and resolves when the next one may start. */
type ContenderStarter = (
  id: string,
  etcd: string,
  elections: number,
) => Promise<Contender> | Contender;

export const elections = defineBenchmark({
  name: 'elections',
  description:
    'what many elections cost electors and etcd, and how soon they are taken over; beside it ' +
    "etcd's own concurrency package, if there is Go",
  options: {
    elections: countOption('elections', 1_000, 'How many elections', { max: 1_024 }),
  },
  run: async (bench) => {
    await using folder = await temporaryFolder('herald-bench');
    const direct = buildConcurrency(`${folder.path}/concurrency`);
    const count = grouped(bench.options.elections);
    const percent = (share: number | undefined): string =>
      withUnit(share === undefined ? share : share * 100, 1, '%');
    return await bench.compare(
      {
        [`Herald, ${count}`]: () => measure(heraldSide(), bench),
        ...(direct && { [`\`concurrency\`, ${count}`]: () => measure(direct, bench) }),
      },
      {
        'all have a leader after': ({ allLeadMs }) => formatMs(allLeadMs),
        'requests to etcd, each second': ({ requests }) => requests.toFixed(1),
        'CPU of etcd at rest': ({ etcdCpu }) => percent(etcdCpu),
        'CPU of the leader': ({ leaderCpu }) => percent(leaderCpu),
        'CPU of a standby': ({ standbyCpu }) => percent(standbyCpu),
        'all taken over, after `kill -9`': ({ takeoverMs }) => formatMs(takeoverMs),
      },
    );
  },
});

/** The library in a process of its own. The log of a thousand elections would cost as much as what is measured. */
function heraldSide(): ContenderStarter {
  const script = new URL('./elector-worker.js', import.meta.url);
  const seeds: string[] = [];
  return async (id, etcd, count) => {
    const program = new Worker<ElectorWorker>(id, script);
    seeds.push(await program.call('start', id, etcd, [...seeds], count, ttlSeconds));
    return { program, leading: () => program.call('leading') };
  };
}

/** Undefined where there is no Go. */
function buildConcurrency(file: string): ContenderStarter | undefined {
  if (spawnSync('go', ['version']).status !== 0) return undefined;
  const cwd = fileURLToPath(new URL('../concurrency', import.meta.url));
  const { status, stderr } = spawnSync('go', ['build', '-o', file], { cwd, encoding: 'utf8' });
  if (status !== 0) throw new TestbedError('failed', `go build: ${stderr}`);
  return (id, etcd, count) => {
    const program = startProgram([file, etcd, id, `${count}`, `${ttlSeconds}`]);
    return { program, leading: () => Promise.resolve(Number(program.lines.at(-1)?.msg ?? 0)) };
  };
}

async function measure(
  side: ContenderStarter,
  { options, signal }: BenchContext<{ readonly elections: number }>,
) {
  const wanted = options.elections;
  const contenders: Contender[] = [];
  const countLed = (): Promise<number[]> =>
    Promise.all(
      contenders.filter(({ program }) => program.isRunning).map((each) => each.leading()),
    );
  const untilAllLead = async (sinceMs: number): Promise<number> => {
    const allLead = async (): Promise<boolean> => sum(await countLed()) === wanted;
    await eventually(`${wanted} elections with a leader`, allLead, { pollMs: 20, signal });
    return monotonicNowMs() - sinceMs;
  };
  await using etcd = await startEtcd({ signal });
  try {
    const beganMs = monotonicNowMs();
    for (let index = 1; index <= contenderCount; index++)
      contenders.push(await side(`${index}`, etcd.endpoint, wanted));
    const allLeadMs = await untilAllLead(beganMs);

    await delay(warmUpMs, undefined, { signal });
    const before = await usageOf(etcd, contenders);
    await delay(restMs, undefined, { signal });
    const after = await usageOf(etcd, contenders);
    const seconds = (after.atMs - before.atMs) / 1_000;
    const [etcdCpu, ...cpu] = after.cpuSeconds.map((used, index) => {
      const usedBefore = before.cpuSeconds[index];
      return used && usedBefore && (used - usedBefore) / seconds;
    });
    const counts = await countLed();
    if (sum(counts) !== wanted)
      throw new TestbedError('failed', `elections were lost at rest: ${counts.join(', ')} are led`);
    const first = counts.indexOf(Math.max(...counts));
    const killedMs = monotonicNowMs();
    await contenders[first]?.program.kill();
    const takeoverMs = await untilAllLead(killedMs);
    return {
      allLeadMs,
      takeoverMs,
      etcdCpu,
      leaderCpu: cpu[first],
      standbyCpu: cpu[(first + 1) % contenderCount],
      requests: (after.requests - before.requests) / seconds,
    };
  } finally {
    await Promise.all(contenders.map(({ program }) => program[Symbol.asyncDispose]()));
  }
}

async function usageOf(etcd: EtcdServer, contenders: readonly Contender[]) {
  const metrics = await (await fetch(`${etcd.endpoint}/metrics`)).text();
  const received = metrics.matchAll(/^grpc_server_msg_received_total\{.*\} (\S+)$/gm);
  const pids = [etcd.members[0]?.pid ?? 0, ...contenders.map(({ program }) => program.pid)];
  const usages = await Promise.all(pids.map((pid) => totalUsage([pid])));
  return {
    atMs: monotonicNowMs(),
    /** What etcd was sent, also within streams. */
    requests: sum([...received].map(([, count]) => Number(count))),
    /** Of etcd, and of each contender. */
    cpuSeconds: usages.map((usage) => usage?.cpuSeconds),
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
