/**
 * The setting that the manual recommends, with the flaws that real ones have.
 *
 * Each program runs on a host (`@herald/testbed/hosts`) that has only the key folder of its role. etcd has three
 * members, TLS, client certificates and authentication, and lets the electors use only their own keys. The cluster name
 * and the prefix are not the defaults. Clocks differ, and each list of addresses starts with a machine that does not
 * answer.
 */
import { foundCluster, type OwnNetwork } from '@herald/testbed';
import { openHosts, type Host, type Hosts } from '@herald/testbed/hosts';
import { clientUrl, etcdPort, ProductionEtcd } from './etcd.ts';
import { ProductionKeys } from './keys.ts';

export const cluster = 'shop';
export const prefix = 'teams/billing';
/** A machine that drops all packets. That costs a caller more time than a refusal. */
export const deadHost = 'retired';

const etcdHosts = ['etcd-1', 'etcd-2', 'etcd-3'];
export const etcdEndpoints = [deadHost, ...etcdHosts].map(clientUrl);

const keyMakerAheadSeconds = 120;
/** New hosts take these in turn, so neighbours differ the most, in both directions. etcd keeps the real clock. */
const clocksAheadSeconds = [10, -10, 7, -7];

/** A list of members for `--join`. */
export function seedList(...addresses: readonly string[]): readonly string[] {
  return [`${deadHost}:7400`, ...addresses];
}

interface ProductionOptions {
  /** The script of the program `herald`. */
  readonly herald: string;
  /** The electors with a key folder of their own. Default: all share the folder `elector`. */
  readonly electors?: readonly string[];
  readonly etcdFlags?: readonly string[];
}

/** Resolves when the keys are made and etcd is ready. Call it once. */
export async function startProduction(
  network: OwnNetwork,
  { herald, electors = [], etcdFlags = [] }: ProductionOptions,
): Promise<Production> {
  const hosts = await openHosts(network);
  await hosts.install('herald', herald);
  await (await network.machine(deadHost)).dropOutgoing();

  const maker = await hosts.add('key-maker', { clockAheadSeconds: keyMakerAheadSeconds });
  const keys = new ProductionKeys(maker, [
    `--cluster=${cluster}`,
    ...etcdHosts.map((name) => `--etcd=${name}`),
    ...electors.map((id) => `--elector=${id}`),
  ]);
  await keys.issue();

  const members: Host[] = [];
  for (const name of etcdHosts) members.push(await hosts.add(name));
  for (const host of members) await keys.give(host.name, host);
  const etcd = new ProductionEtcd(members, etcdFlags);
  await etcd.start();
  await foundCluster(etcd, cluster, prefix);
  await etcd.admitOnly(electors.length > 0 ? electors : ['elector'], `${prefix}/${cluster}/`);
  return new Production(hosts, keys, etcd);
}

export class Production implements AsyncDisposable {
  readonly keys: ProductionKeys;
  readonly etcd: ProductionEtcd;
  readonly #hosts: Hosts;
  #hostCount = 0;

  constructor(hosts: Hosts, keys: ProductionKeys, etcd: ProductionEtcd) {
    this.#hosts = hosts;
    this.keys = keys;
    this.etcd = etcd;
  }

  /** Adds a host with this holder's key folder. An operator's host cannot reach etcd. */
  async addHost(name: string, holder: string): Promise<Host> {
    const clockAheadSeconds = clocksAheadSeconds[this.#hostCount++ % clocksAheadSeconds.length]!;
    const host = await this.#hosts.add(name, { clockAheadSeconds });
    await this.keys.give(holder, host);
    if (holder === 'operator') await host.machine.dropOutgoing(`tcp dport ${etcdPort}`);
    return host;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.etcd[Symbol.asyncDispose]();
  }
}
