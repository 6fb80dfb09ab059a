/**
 * The machines and names that the shipped files expect, with an etcd and a name server. The rows of a file share them.
 */
import { createSocket } from 'node:dgram';
import { writeFileSync } from 'node:fs';
import { ownNetwork, startEtcd, type Machine } from '@herald/testbed';
import { decode, encode, RECURSION_AVAILABLE } from 'dns-packet';

export const network = ownNetwork();
export const etcd = await startEtcd({ host: network.address });

export const ipv6Of = ({ address }: Machine): string => address.replace('10.77.0.', 'fd77::');

async function addMachine(name: string): Promise<Machine> {
  const machine = await network.machine(name);
  await moveTo(machine, machine.address);
  return machine;
}

/** Each machine has an IPv6 address too. Its name does not resolve to it. */
export async function moveTo(machine: Machine, address: string): Promise<void> {
  await machine.move(address);
  await machine.ip('addr', 'add', `${ipv6Of(machine)}/64`, 'dev', 'eth0', 'nodad');
}

export const nodeMachine = await addMachine('node');
/** No replica ever runs on the third, so each list has a dead entry. */
export const replicaMachines: Machine[] = [];
for (const number of [1, 2, 3]) replicaMachines.push(await addMachine(`payments-${number}`));

const proxyMachines: Machine[] = [];

export async function proxyMachine(index: number): Promise<Machine> {
  return (proxyMachines[index] ??= await addMachine(`proxy-${index}`));
}

/** HAProxy's `resolvers` do not read the hosts file. */
const inDns = new Map<string, readonly string[]>();

/** Sets the addresses of a replica under all its names: the plain one, Compose's and the chart's. */
export function nameReplica(index: number, ...addresses: readonly string[]): void {
  network.name(`payments-${index + 1}`, ...addresses);
  inDns.set(`payments-${index + 1}`, addresses);
  inDns.set(`elector-${index + 1}`, addresses);
  inDns.set(`herald-elector-${index}.default.svc.cluster.local`, addresses);
}

writeFileSync('/etc/resolv.conf', `nameserver ${network.address}\n`);
const nameServer = createSocket('udp4').bind(53, network.address).unref();
nameServer.on('message', (message, { address, port }) => {
  const { id, questions = [] } = decode(message);
  const answers = questions.flatMap(({ name, type: asked }) =>
    (inDns.get(name) ?? [])
      .map((data) => ({
        name,
        data,
        type: data.includes(':') ? ('AAAA' as const) : ('A' as const),
      }))
      .filter(({ type }) => type === asked),
  );
  const flags = RECURSION_AVAILABLE;
  nameServer.send(encode({ type: 'response', id, flags, questions, answers }), port, address);
});
