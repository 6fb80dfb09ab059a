/**
 * Plays events on a real cluster, under the eyes of a machine that follows the leader in every way at once. Decides when
 * all is well before an event, and when enough was seen.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { labNames } from '@herald/lab';
import type { Lab } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import {
  Switchboard,
  TcpProxy,
  TestbedError,
  eventually,
  startEtcd,
  takeFreePorts,
} from '@herald/testbed';
import type { EtcdMember } from '@herald/testbed';
import type { BenchContext } from '../benchmark.ts';
import { startFollowers } from '../followers.ts';
import type { ObserverPlace } from '../follower-worker.ts';
import type { StalenessScene, StalenessEvent } from './events.ts';
import { judge } from './judge.ts';
import type { StalenessVerdict } from './judge.ts';

/** Herald's clients may listen to two of them, and others must be left. */
const nodes = 5;
/** From the end of an event on: who has not named the next leader by then does not do so by itself. */
const patienceMs = 20_000;

interface EventSetup {
  readonly lab: Lab;
  /** Of etcd: at which the observer opens its watches. */
  readonly watchedMember: EtcdMember;
  readonly place: ObserverPlace;
  readonly silence: StalenessScene['silence'];
  readonly signal: AbortSignal;
}

export async function measureStaleness(
  bench: BenchContext,
  events: readonly StalenessEvent[],
  runs: number,
): Promise<readonly StalenessVerdict[]> {
  const { log, signal } = bench;
  await using etcd = await startEtcd({ members: 3, signal, log });
  const watchedMember = etcd.members.at(-1);
  if (watchedMember === undefined) throw new TestbedError('failed', 'etcd has no members');
  // The electors use the others: it is the observer that is to lose its server.
  const etcdEndpoints = etcd.endpoints.slice(0, -1);
  await using lab = await bench.startLab({ nodes, nodesPerProcess: 1, etcd, etcdEndpoints });
  // Between the observer and whom it dials, and between its node and who dials that.
  await using network = new Switchboard();
  const [port = 0, httpPort = 0] = await takeFreePorts(2);
  await using inbound = await TcpProxy.start(`http://${labNames.host}:${port}`);
  const advertise = new URL(inbound.endpoint).host;
  const place = { port, httpPort, advertise, linePort: await network.line('observer') };
  const silence: StalenessScene['silence'] = (addresses) => {
    network.set((_, dialed) => {
      // What its node is asked is what that knows by itself, and Herald's clients are to ask others.
      if (dialed === advertise) return { kind: 'cut' };
      // Its user is on the same machine as its node.
      if (dialed === `${labNames.host}:${httpPort}`) return { kind: 'clear' };
      const isSilent = addresses === 'all' || addresses.includes(dialed);
      // TCP sends again what was lost: it arrives when the way is free.
      return { kind: isSilent ? 'hold' : 'clear' };
    });
    inbound.set({ kind: addresses === 'all' ? 'hold' : 'clear' });
  };
  const stage: EventSetup = { lab, watchedMember, place, silence, signal };
  const verdicts: StalenessVerdict[] = [];
  for (let run = 1; run <= runs; run++) {
    for (const event of events) {
      log(`${run} of ${runs}: ${event.title}`);
      verdicts.push(...(await watchEvent(stage, event)));
      await heal(stage);
      await lab.settle(bench.limits);
    }
  }
  return verdicts;
}

async function watchEvent(
  { lab, watchedMember, place, silence, signal }: EventSetup,
  event: StalenessEvent,
): Promise<readonly StalenessVerdict[]> {
  silence([]);
  // etcd is to go on at once without it, so that another one leads: a member that is stopped hands over.
  if ((await lab.etcd.raftLeader()) === watchedMember) {
    await watchedMember.stop();
    await watchedMember.start({ signal });
  }
  await using observer = startFollowers('observer');
  const { clusterPath, etcd } = lab;
  const endpoints = etcd.members.map(({ clientEndpoint }) => clientEndpoint);
  await observer.call('observe', place, {
    etcd: { endpoints, clusterPath, election: labNames.election },
    nodes: lab.nodes.live.map(({ address }) => address),
    keys: lab.keys,
  });
  const allName = async (): Promise<boolean> => {
    const leaderId = lab.electors.leaderships.current()?.electorId;
    return leaderId !== undefined && (await observer.call('sinceWhen', leaderId)) !== undefined;
  };
  await eventually('the observer to know the leader in every way', allName, { signal });
  // One change before: it finds the place of the observer's node in the tree, and all code has run once.
  const { epoch } = await lab.stepDown();
  const isNext = (): boolean => (lab.electors.leaderships.current()?.epoch ?? 0n) > epoch;
  await eventually('the observer to know the next', async () => isNext() && allName(), { signal });
  await untilInLine(lab, signal);

  const load = await lab.nodes.load();
  const watched: StalenessScene['watched'] = [
    { address: new URL(watchedMember.clientEndpoint).host, process: watchedMember },
    ...lab.nodes.groups.flatMap(({ nodes: [node], worker }, index) =>
      node !== undefined && (load[index]?.watches ?? 0) > 0
        ? [{ address: node.address, process: worker }]
        : [],
    ),
  ];
  const fromMs = monotonicNowMs();
  await event.act({ lab, watched, silence });
  const untilMs = monotonicNowMs() + patienceMs;
  while (monotonicNowMs() < untilMs && !(await allName())) await delay(50, undefined, { signal });
  const toMs = monotonicNowMs();
  const { all } = lab.electors.leaderships;
  return (await observer.call('followers')).map(({ way, statements }) => {
    return { event, way, ...judge(statements, all, fromMs, toMs) };
  });
}

/** Brings back all that an event may have taken away, and waits until everybody is in place. */
async function heal({ lab, signal }: EventSetup): Promise<void> {
  for (const { worker } of lab.nodes.groups) worker.resume();
  for (const member of lab.etcd.members) member.resume();
  const { all } = lab.electors;
  await Promise.all(all.filter(({ pid }) => pid === undefined).map((each) => each.start(signal)));
  await untilInLine(lab, signal);
}

async function untilInLine(lab: Lab, signal: AbortSignal): Promise<void> {
  const inLine = async (): Promise<boolean> =>
    (await lab.candidates()).length === lab.electors.all.length;
  await eventually('every elector to lead or to be on standby', inLine, { signal });
}
