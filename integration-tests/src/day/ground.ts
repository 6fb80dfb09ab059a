/** What the programs of a day stand on: machines, keys and etcd. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import {
  foundCluster,
  runProgram,
  startEtcd,
  temporaryFolder,
  type EtcdMember,
  type Machine,
  type OwnNetwork,
} from '@herald/testbed';
import { keysOf, removeCertificates } from '../production/keys.ts';
import { etcdEndpoints, prefix, seedList, startProduction } from '../production/production.ts';
import type { EtcdAccess } from './programs/service.ts';

export type Role = 'elector' | 'node' | 'client' | 'operator';

/** A machine for the programs of one role. */
export interface Place {
  readonly machine: Machine;
  /** The command that runs Node there. */
  readonly node: readonly string[];
  /** The role's key folder there. */
  readonly keys: string;
}

export interface Ground extends AsyncDisposable {
  readonly etcd: EtcdAccess;
  readonly etcdMembers: readonly EtcdMember[];
  addPlace(name: string, role: Role): Promise<Place>;
  /** The list that a program is given for these members. */
  seedList(...addresses: readonly string[]): readonly string[];
  /** Where the test finds the newest keys of a role. */
  issuedKeys(role: Role): string;
  /** Issues new certificates, and copies them to their holders. */
  renewKeys(): Promise<void>;
}

const etcdUser = { username: 'herald', password: 'not-a-secret' };
/** An unused token ends within the rest between two events. A sign-in costs as much as by etcd's default. */
const passwordFlags = ['--auth-token-ttl=3', '--bcrypt-cost=10'];

/** @param herald The script of the program `herald`. */
export async function productionGround(network: OwnNetwork, herald: string): Promise<Ground> {
  const production = await startProduction(network, { herald });
  return {
    etcd: { endpoints: etcdEndpoints, prefix },
    etcdMembers: production.etcd.members,
    addPlace: async (name, role) => {
      const { machine, enter } = await production.addHost(name, role);
      return { machine, node: [...enter, 'node'], keys: keysOf(role) };
    },
    seedList,
    issuedKeys: (role) => production.keys.issued(role),
    renewKeys: () => production.keys.renew(),
    [Symbol.asyncDispose]: () => production[Symbol.asyncDispose](),
  };
}

/** Machines that differ only in their addresses, and an etcd with TLS on the test's machine. */
export async function plainGround(
  network: OwnNetwork,
  herald: string,
  hasPassword: boolean,
): Promise<Ground> {
  const folder = await temporaryFolder('herald-day-keys');
  const [issued, held] = [join(folder.path, 'issued'), join(folder.path, 'held')];
  const issue = async (): Promise<void> => {
    const words = ['certs', '--cluster', 'day', '--etcd', network.address, '--out', issued];
    const { exit, stderr } = await runProgram([process.execPath, herald, ...words], { env: {} });
    if (exit !== 0) throw new Error(stderr);
    cpSync(issued, held, { recursive: true });
  };
  await issue();

  const [ofEtcd, ofElector] = [join(held, network.address), join(held, 'elector')];
  const ca = join(ofEtcd, 'ca.pem');
  const etcd = await startEtcd({
    members: 3,
    host: network.address,
    tls: {
      server: { ca, cert: join(ofEtcd, 'cert.pem'), key: join(ofEtcd, 'cert.key') },
      client: { ca, cert: join(ofElector, 'etcd.pem'), key: join(ofElector, 'etcd.key') },
    },
    flags: hasPassword ? passwordFlags : [],
  });
  await foundCluster(etcd, 'day');
  if (hasPassword) await etcd.admitOnly(etcdUser, 'herald/');

  return {
    etcd: { endpoints: etcd.endpoints, ...(hasPassword && { user: etcdUser }) },
    etcdMembers: etcd.members,
    addPlace: async (name, role) => {
      const machine = await network.machine(name);
      return { machine, node: [...machine.enter, process.execPath], keys: join(held, role) };
    },
    seedList: (...addresses) => addresses,
    issuedKeys: (role) => join(issued, role),
    renewKeys: async () => {
      await removeCertificates(issued);
      await issue();
    },
    [Symbol.asyncDispose]: async () => {
      await etcd[Symbol.asyncDispose]();
      await folder[Symbol.asyncDispose]();
    },
  };
}
