/** P15: how many healthy leaders lose their leadership in ordinary events, on a real etcd of three members. */
import { readFile } from 'node:fs/promises';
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
  type EtcdCluster,
  type EtcdServer,
  type NetworkCondition,
  type TlsFiles,
} from '@herald/testbed';
import { countOption, defineBenchmark, type BenchContext } from '../benchmark.ts';
import { tableOf } from '../figures.ts';
import { buildGoProgram } from '../go-program.ts';
import { makeEtcdKeys } from '../keys.ts';
import { events, trialMs, type Scene, type SteadinessEvent } from './events.ts';
import type { Access, LeaderWorker } from './leader-worker.ts';
import { cellOf } from './outcomes.ts';

/** The lease of each leader of one kind, in seconds. */
const ttls = [3, 3, 3, 3, 3, 5, 5, 10, 10];
const kinds = {
  Herald: 'herald',
  'with password and TLS': 'production',
  '`herald run`': 'run',
  '`etcd3`': 'etcd3',
  '`concurrency`': 'concurrency',
};
const command = 'trap "echo run 10 0 lost; exit" TERM; echo run 10 0 leads; sleep 999 & wait';

/**
 * Each member forgets a token after 2 to 3 s without use, so a leader that changes its member must sign in. A password
 * costs as much as by etcd's default. Certificates are checked, but name no user, because etcd's gateway would refuse the probes.
 */
const productionFlags = ['--auth-token-ttl=2', '--bcrypt-cost=10', '--client-cert-auth=false'];
const forgettingMs = 3_500;

/** A trial with keys has a production etcd, and only the leaders of Herald's library. */
interface Setting {
  readonly peer?: string | undefined;
  readonly keys?: Record<'server' | 'client', TlsFiles>;
}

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
    const keys = await makeEtcdKeys(`${folder.path}/keys`);
    const rows: Record<string, (kind: string) => string> = {};
    for (const [name, event] of Object.entries(events)) {
      if (name !== (bench.options.event ?? name)) continue;
      const trials: (readonly string[])[] = [];
      for (let round = 0; round < bench.options.rounds; round++) {
        trials.push(await trial(bench, event, { peer }), await trial(bench, event, { keys }));
      }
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
  { keys, peer }: Setting,
): Promise<readonly string[]> {
  const wait = (ms: number): Promise<void> => delay(ms, undefined, { signal });
  await using etcd = await startEtcd({
    members: 3,
    signal,
    ...(keys && { tls: keys, flags: productionFlags }),
  });
  const access = keys && (await admit(etcd, keys.client));
  const proxies = await Promise.all(etcd.endpoints.map((each) => TcpProxy.start(each)));
  const endpoints = proxies.map(({ endpoint }) =>
    keys ? endpoint.replace('http:', 'https:') : endpoint,
  );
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
    await using run =
      isInProcess || keys
        ? undefined
        : startHerald(['run', ...flags, '--', 'sh', '-c', command], {}, { onLine });
    await worker.call('lead', endpoints, ttls, access);
    await using go =
      run && peer
        ? startProgram([peer, endpoints.join(), ...ttls.map(String)], { onLine })
        : undefined;
    const count = ttls.length * (keys ? 1 : go ? 3 : 2) + (run ? 1 : 0);
    await eventually(
      'all to lead',
      () => lines.filter((each) => each.endsWith(' leads')).length === count,
      limits,
    );
    await wait(keys ? forgettingMs : 1_000);
    const raftLeader = await eventually('a Raft leader', () => etcd.raftLeader(), limits);
    const followers = etcd.members.filter((each) => each !== raftLeader);
    const setNetwork = (condition: NetworkCondition): void => {
      for (const proxy of proxies) proxy.set(condition);
    };
    const [outageMs] = await Promise.all([
      // Each of its reads would sign in, and delay the sign-ins of the leaders.
      keys ? undefined : timeOutage(etcd, wait),
      play({ followers, raftLeader, setNetwork, wait, worker }),
      wait(trialMs),
    ]);
    const how =
      outageMs === undefined
        ? 'with password and TLS'
        : `etcd served after ${outageMs.toFixed(0)} ms`;
    log(
      `${title}: ${how}; at 3 s Herald lost ${cellOf([lines], keys ? 'production' : 'herald', 3)}`,
    );
    setNetwork({ kind: 'clear' });
    return [...lines];
  } finally {
    await Promise.all(proxies.map((each) => each[Symbol.asyncDispose]()));
  }
}

async function admit(etcd: EtcdServer, files: TlsFiles): Promise<Access> {
  const user = { username: 'herald', password: 'not-a-secret' };
  await etcd.admitOnly(user, 'herald/');
  const read = (name: keyof TlsFiles): Promise<string> => readFile(files[name], 'utf8');
  return { user, tls: { ca: await read('ca'), cert: await read('cert'), key: await read('key') } };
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
