/** P15: how many healthy leaders lose their leadership in ordinary events, on a real etcd of three members. */
import { setTimeout as delay } from 'node:timers/promises';
import { oneOf } from '@herald/program';
import {
  eventually,
  startEtcd,
  startHerald,
  startProgram,
  TcpProxy,
  temporaryFolder,
  Worker,
} from '@herald/testbed';
import type { EtcdCluster, NetworkCondition } from '@herald/testbed';
import { countOption, defineBenchmark } from '../benchmark.ts';
import type { BenchContext } from '../benchmark.ts';
import { tableOf } from '../figures.ts';
import { buildGoProgram } from '../go-program.ts';
import { events, trialMs } from './events.ts';
import type { Scene, SteadinessEvent } from './events.ts';
import type { LeaderWorker } from './leader-worker.ts';
import { cellOf } from './outcomes.ts';

/** The lease of each leader of one kind, in seconds. */
const ttls = [3, 3, 3, 3, 3, 5, 5, 10, 10];
const kinds = {
  Herald: 'herald',
  '`herald run`': 'run',
  '`etcd3`': 'etcd3',
  '`concurrency`': 'concurrency',
};
const command = 'trap "echo run 10 0 lost; exit" TERM; echo run 10 0 leads; sleep 999 & wait';

export const steadiness = defineBenchmark({
  name: 'steadiness',
  description:
    'how many healthy leaders lose their leadership if etcd has trouble or their process is busy',
  options: {
    rounds: countOption('rounds', 4, 'Trials of each event'),
    event: {
      flag: '--event <name>',
      schema: oneOf(Object.keys(events) as [string, ...string[]]),
      optional: true,
      description: 'Only this event',
    },
  },
  run: async (bench) => {
    await using folder = await temporaryFolder('herald-bench');
    const peer = buildGoProgram('steadiness', `${folder.path}/steadiness`);
    if (peer === undefined) bench.log('Go is not installed, so `concurrency` is not measured');
    const rows: Record<string, (kind: string) => string> = {};
    for (const [name, event] of Object.entries(events)) {
      if (name !== (bench.options.event ?? name)) continue;
      const trials: (readonly string[])[] = [];
      while (trials.length < bench.options.rounds) trials.push(await trial(bench, event, peer));
      for (const ttl of ttls)
        rows[`${event.title}: ${ttl} s`] = (kind) => cellOf(trials, kind, ttl);
    }
    return tableOf(kinds, rows);
  },
});

/** @returns the lines that the leaders have printed */
async function trial(
  { limits, log, signal }: BenchContext,
  { isInProcess, play, title }: SteadinessEvent,
  peer: string | undefined,
): Promise<readonly string[]> {
  const wait = (ms: number): Promise<void> => delay(ms, undefined, { signal });
  await using etcd = await startEtcd({ members: 3, signal });
  const proxies = await Promise.all(etcd.endpoints.map((each) => TcpProxy.start(each)));
  const endpoints = proxies.map(({ endpoint }) => endpoint);
  const lines: string[] = [];
  const onLine = (line: string): void => {
    // A command that is started again was killed, so it could not report its end.
    lines.push(
      line.endsWith(' leads') && lines.includes(line) ? line.replace(/leads$/, 'lost') : line,
    );
  };
  try {
    await using worker = new Worker<LeaderWorker>(
      'leaders',
      new URL('./leader-worker.js', import.meta.url),
      { onLine },
    );
    const flags = [
      '--id',
      'run',
      '--election',
      'run',
      '--listen',
      '127.0.0.1:0',
      '--etcd',
      endpoints.join(),
    ];
    await using run = isInProcess
      ? undefined
      : startHerald(['run', ...flags, '--', 'sh', '-c', command], {}, { onLine });
    await worker.call('lead', endpoints, ttls);
    await using go =
      run && peer
        ? startProgram([peer, endpoints.join(), ...ttls.map(String)], { onLine })
        : undefined;
    const count = ttls.length * (go ? 3 : 2) + (run ? 1 : 0);
    await eventually(
      'all to lead',
      () => lines.filter((each) => each.endsWith(' leads')).length === count,
      limits,
    );
    await wait(1_000);
    const raftLeader = await eventually('a Raft leader', () => etcd.raftLeader(), limits);
    const followers = etcd.members.filter((each) => each !== raftLeader);
    const setNetwork = (condition: NetworkCondition): void => {
      for (const proxy of proxies) proxy.set(condition);
    };
    const [outageMs] = await Promise.all([
      timeOutage(etcd, wait),
      play({ followers, raftLeader, setNetwork, wait, worker }),
      wait(trialMs),
    ]);
    log(
      `${title}: etcd served after ${outageMs.toFixed(0)} ms; at 3 s Herald lost ${cellOf([lines], 'herald', 3)}`,
    );
    setNetwork({ kind: 'clear' });
    return [...lines];
  } finally {
    await Promise.all(proxies.map((each) => each[Symbol.asyncDispose]()));
  }
}

/** The time until etcd answers a read. The reads overlap, because an election makes some of them hang. */
async function timeOutage(etcd: EtcdCluster, wait: Scene['wait']): Promise<number> {
  const sinceMs = performance.now();
  let outageMs = Infinity;
  const note = (): number => (outageMs = Math.min(outageMs, performance.now() - sinceMs));
  while (outageMs === Infinity && performance.now() - sinceMs < trialMs) {
    await wait(100);
    etcd.keys('none').then(note, () => undefined);
  }
  return outageMs;
}
