/**
 * Two electors that share several elections and one etcd, and change their builds in turn, so that each build hands
 * over to the other. Among the candidates are stray keys without a lease, as a backup by get and put leaves them.
 */
import { join } from 'node:path';
import { writeClusterKeys } from '@herald/certs';
import { parseClusterName, parseNodeId } from '@herald/core';
import {
  eventually,
  runHerald,
  startEtcd,
  temporaryFolder,
  type EtcdServer,
} from '@herald/testbed';
import type { History } from '@herald/wire';
import type { Build } from './earlier-build.ts';
import { Fleet, takeSlots, type FleetOutcome, type Slot } from './fleet.ts';

const elections = ['payments', 'mail', 'nightly'];
/** The id in a key that was copied into etcd without its lease. */
const strayId = 'long-gone';

/** An elector's answer over HTTP. */
interface HttpLeader {
  readonly status: string;
  readonly leader?: { readonly id: string };
  readonly version?: { readonly lineage: number; readonly epoch: string };
}

/** A fleet in plain text founds itself. One with keys that is older than 0.13.0 may never have run `herald init`. */
export type Origin = 'plain text' | 'never founded';

export async function rollMixedFleet(
  origin: Origin,
  before: Build,
  after: Build,
  say: (line: string) => void,
): Promise<FleetOutcome> {
  await using etcd = await startEtcd();
  const slots = await takeSlots(['elector-1', 'elector-2']);
  const [one, other] = slots as [Slot, Slot];
  await using keys = await temporaryFolder('herald-mixed');
  const hasKeys = origin === 'never founded';
  if (hasKeys) await leaveUnfounded(etcd, slots, keys.path);
  await using fleet = new Fleet(slots, hasKeys ? { HERALD_INSECURE: '' } : {});
  const replace = async (slot: Slot, build: Build): Promise<void> => {
    const stand = elections.flatMap((election) => ['--election', election]);
    const identity = hasKeys ? ['--keys', join(keys.path, slot.id)] : ['--id', slot.id];
    const words = ['elector', ...identity, '--check', 'off', '--etcd', etcd.endpoint, ...stand];
    await (await fleet.replace(slot, build, words)).logged('elector ready');
  };

  await putStray(etcd, 'nightly');
  await replace(one, before);
  await untilLed(elections, [one]);
  await replace(other, after);
  await untilLed(elections, slots);
  say(`with ${after.name} beside it, all elections are led`);

  for (const [slot, build] of [
    [one, after],
    [other, before],
    [one, before],
    [other, after],
  ] as const) {
    await replace(slot, build);
    await untilLed(elections, slots);
    say(`${slot.id} is of ${build.name}, and all elections are led`);
    // The stray is behind the current leader. If no elector deletes it, it blocks the next step.
    await putStray(etcd, 'mail');
    await eventually('the key without a lease to be deleted', async () => {
      return (await etcd.keys(strayKeyOf('mail'))).length === 0;
    });
  }
  await eventually('the history to be right', () => isInHistory(etcd, fleet));
  say('the history lists each leadership');
  return fleet.judge(elections);
}

/** Writes the electors' keys, and the mark that 0.12.0 has left in etcd. */
async function leaveUnfounded(
  etcd: EtcdServer,
  slots: readonly Slot[],
  folder: string,
): Promise<void> {
  const electors = slots.map(({ id }) => parseNodeId(id));
  const cluster = parseClusterName('default');
  await writeClusterKeys({ folder, cluster, etcd: [], validForMs: 3_600_000, electors });
  const [, clusterId] = /"cluster_id":(\d+)/.exec(await etcd.ctl('get', 'a', '-w', 'json')) ?? [];
  const mark = JSON.stringify({ herald: 1, lineage: 0, clusterId });
  await etcd.ctl('put', 'herald/default/.lineage', mark);
}

async function putStray(etcd: EtcdServer, election: string): Promise<void> {
  const address = '127.0.0.1:1';
  const value = { herald: 1, id: strayId, address, electorAddress: address, metadata: {} };
  const text = JSON.stringify({ ...value, ttlSeconds: 3, priority: 0 });
  await etcd.ctl('put', strayKeyOf(election), text);
}

/** Waits until each of these electors names the same running leader for each election. */
async function untilLed(which: readonly string[], by: readonly Slot[]): Promise<void> {
  for (const election of which) {
    await eventually(`all to name one leader of ${election}`, async () => {
      const answers = await Promise.all(by.map((slot) => ask(slot, election)));
      const [first] = answers;
      const isLed = by.some(({ id }) => id === first?.leader?.id);
      const isAgreed = answers.every(
        (each) => each?.status === 'current' && each.version?.epoch === first?.version?.epoch,
      );
      return isLed && isAgreed;
    });
  }
}

/** Whether the history of payments has each leadership, with its cause. */
async function isInHistory(etcd: EtcdServer, fleet: Fleet): Promise<boolean> {
  const words = ['history', 'payments', '--json', '--etcd', etcd.endpoint];
  const { leaderships } = JSON.parse((await runHerald(words)).stdout) as History;
  const led = fleet.log
    .filter(({ line }) => line['election'] === 'payments')
    .flatMap(({ line }) => (line.msg === 'leadership started' ? [String(line['epoch'])] : []));
  const listed = new Map(leaderships.map(({ end, epoch }) => [String(epoch), end?.cause]));
  const isRight = (cause = 'shutdown'): boolean => cause === 'shutdown';
  return (
    led.length > 0 && led.every((epoch) => listed.has(epoch)) && [...listed.values()].every(isRight)
  );
}

/** Returns undefined if the elector does not answer or has no record. */
async function ask({ url }: Slot, election: string): Promise<HttpLeader | undefined> {
  const asked = fetch(`${url}/v1/elections/${election}/leader`);
  return asked.then((response) => response.json() as Promise<HttpLeader>).catch(() => undefined);
}

function strayKeyOf(election: string): string {
  return `herald/default/${election}/1a2b3c`;
}
