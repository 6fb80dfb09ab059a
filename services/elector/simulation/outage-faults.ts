/**
 * The further faults of the scenario `outages`. An outage lasts up to twice as long as other faults, so some outlast
 * the long lease.
 */
import { lateMsMax, pick, type Strike } from './faults.ts';
import { lost, type Call } from './network.ts';
import { writes } from './scene.ts';

export const outageStretch = 2;

export function isAboutBackers(call: Call): boolean {
  const text = JSON.stringify(call.request, (_, value: { type?: string; data: number[] } | null) =>
    value?.type === 'Buffer' ? Buffer.from(value.data).toString() : value,
  );
  return text.includes('/.backers/');
}

export const outageFaults = {
  longRestart: ({ forMs, world }) => world.etcd.stop(outageStretch * forMs),
  allCutOff: ({ forMs, world }) => {
    for (const { network } of world.machines) network.disturb(() => lost, outageStretch * forMs);
  },
  /** Each machine regains etcd at another time. */
  someCutOff: ({ forMs, machine, world }) => {
    for (const each of world.machines) {
      const share = each === machine ? 1 : world.random();
      each.network.disturb(() => lost, outageStretch * forMs * share);
    }
  },
  lostPledges: ({ forMs, world }) => {
    const share = pick(world, [0.2, 0.6]);
    const fate = () => pick(world, [lost, { replyMs: Infinity }]);
    world.pledges.disturb(() => (world.random() < share ? fate() : undefined), forMs);
  },
  latePledges: ({ forMs, world }) => {
    const lateMs = () => lateMsMax * world.random() ** 2;
    world.pledges.disturb(() => ({ [pick(world, ['requestMs', 'replyMs'])]: lateMs() }), forMs);
  },
  lateLists: ({ forMs, machine, world }) => {
    const fate = () => ({ [pick(world, ['requestMs', 'replyMs'])]: lateMsMax * world.random() });
    const isList = (call: Call): boolean => writes(call) && isAboutBackers(call);
    machine.network.disturb((call) => (isList(call) ? fate() : undefined), outageStretch * forMs);
  },
  /** Only one of the two leases is renewed. The pulse is granted first, so their ids alternate. */
  halfRenewals: ({ forMs, machine, world }) => {
    const parity = pick(world, [0n, 1n]);
    const isHit = ({ method, request }: Call): boolean =>
      method === 'leaseKeepAlive' && BigInt((request as { ID: string }).ID) % 2n === parity;
    machine.network.disturb((call) => (isHit(call) ? lost : undefined), outageStretch * forMs);
  },
  /** P1.11 */
  earlyPulse: ({ election, world }) => {
    const [key] = world.lines.of(election);
    const pulseId = key && world.pledges.pulseOf(key.leaseId);
    if (key === undefined || pulseId === undefined || !world.etcd.isUp) return;
    if (world.etcd.model.leaseEndsAtMs(pulseId) === undefined) return;
    world.lines.take(({ leaseId }) => leaseId === key.leaseId);
    world.pledges.take(key.leaseId);
    world.etcd.revoke(pulseId);
  },
} satisfies Readonly<Record<string, (strike: Strike) => void>>;
