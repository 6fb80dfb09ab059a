/**
 * The etcd of the production setting: three hosts, the flags of docs/KEYS-AND-ETCD.md, and the users of docs/ETCD.md.
 */
import { EtcdMember, type EndedProgram, type TlsFiles } from '@herald/testbed';
import type { Host } from '@herald/testbed/hosts';
import { keysOf } from './keys.ts';

export const etcdPort = 2379;
const peerPort = 2380;
/** The common name in the certificates of etcd's members, which makes it the user of `ctl`. */
const administrator = 'etcd';

export function clientUrl(host: string): string {
  return `https://${host}:${etcdPort}`;
}

export class ProductionEtcd implements AsyncDisposable {
  readonly members: readonly EtcdMember[];
  readonly #hosts: readonly Host[];
  #token = 'first';

  /** @param hosts Each has the key folder of its name. */
  constructor(hosts: readonly Host[], flags: readonly string[] = []) {
    this.#hosts = hosts;
    this.members = hosts.map((host) => {
      const tls = filesIn(host.path(keysOf(host.name)));
      return new EtcdMember({
        name: host.name,
        clientEndpoint: clientUrl(host.name),
        words: () => [
          ...host.enter,
          'etcd',
          ...this.#identity(host),
          ...serverFlags(host),
          ...flags,
        ],
        env: process.env,
        access: () => ({ tls }),
      });
    });
  }

  async start(): Promise<void> {
    await Promise.all(this.members.map((member) => member.start()));
  }

  /** Turns on authentication. The certificates with these names may use the keys below `prefix`, and nothing else. */
  async admitOnly(users: readonly string[], prefix: string): Promise<void> {
    const add = async (user: string, role: string): Promise<void> => {
      await this.ctl('user', 'add', user, '--no-password');
      await this.ctl('user', 'grant-role', user, role);
    };
    await this.ctl('role', 'add', 'herald');
    await this.ctl('role', 'grant-permission', 'herald', '--prefix', 'readwrite', prefix);
    for (const user of users) await add(user, 'herald');
    for (const user of ['root', administrator]) await add(user, 'root');
    await this.ctl('auth', 'enable');
  }

  /** Runs etcdctl with all permissions, on the host of the first member. */
  ctl(...words: readonly string[]): Promise<string> {
    return this.#hosts[0]!.output(['etcdctl', ...words], { env: this.#variables });
  }

  /** Runs a line in the shell of etcd's administrator, which is set up as in docs/ETCD.md. */
  shell(line: string): Promise<EndedProgram> {
    return this.#hosts[0]!.run(['sh', '-c', line], { env: this.#variables });
  }

  get #variables(): Record<string, string> {
    const { name } = this.#hosts[0]!;
    const { ca, cert, key } = filesIn(keysOf(name));
    return {
      ETCDCTL_ENDPOINTS: clientUrl(name),
      ETCDCTL_CACERT: ca,
      ETCDCTL_CERT: cert,
      ETCDCTL_KEY: key,
    };
  }

  /** Takes a backup, and restores it on all members under a new cluster token. */
  async restore(): Promise<void> {
    const backup = `${this.#hosts[0]!.home}/backup.db`;
    await this.ctl('snapshot', 'save', backup);
    await this[Symbol.asyncDispose]();
    this.#token = `after-${this.#token}`;
    for (const host of this.#hosts) {
      await host.output(['etcdutl', 'snapshot', 'restore', backup, ...this.#identity(host)]);
    }
    await this.start();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop('SIGKILL')));
  }

  #identity({ name, home }: Host): readonly string[] {
    const peers = this.#hosts.map((each) => `${each.name}=https://${each.name}:${peerPort}`);
    return [
      ...[`--name=${name}`, `--initial-advertise-peer-urls=https://${name}:${peerPort}`],
      ...[`--initial-cluster=${peers.join(',')}`, `--initial-cluster-token=${this.#token}`],
      `--data-dir=${home}/${this.#token}.etcd`,
    ];
  }
}

function filesIn(folder: string): TlsFiles {
  return { ca: `${folder}/ca.pem`, cert: `${folder}/cert.pem`, key: `${folder}/cert.key` };
}

function serverFlags({ name }: Host): readonly string[] {
  const { ca, cert, key } = filesIn(keysOf(name));
  const tls = [`cert-file=${cert}`, `key-file=${key}`, `trusted-ca-file=${ca}`, 'client-cert-auth'];
  return [
    ...[
      `--listen-client-urls=${clientUrl('0.0.0.0')}`,
      `--advertise-client-urls=${clientUrl(name)}`,
    ],
    ...[
      `--listen-peer-urls=https://0.0.0.0:${peerPort}`,
      `--peer-cert-allowed-cn=${administrator}`,
    ],
    ...tls.flatMap((flag) => [`--${flag}`, `--peer-${flag}`]),
    ...['--auto-compaction-retention=1h', '--log-level=warn'],
  ];
}
