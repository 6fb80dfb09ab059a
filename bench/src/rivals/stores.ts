/** The commands that start each store, and the probes that find its leader. Files go into the working folder. */
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';

export type StoreCommand = (host: string, members: readonly string[]) => readonly string[];

export interface Store {
  readonly member: StoreCommand;
  /** Runs beside each replica and the caller. */
  readonly agent?: StoreCommand;
  /** One server between the clients and the members. No event hits it. */
  readonly front?: StoreCommand;
  /** Rejects if the member knows no leader. */
  leads(host: string): Promise<boolean>;
  /** For a store whose members answer before they may vote. */
  countVoters?(host: string): Promise<number>;
}

const probeMs = 1_000;

export const zookeeperClassPath = '/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar';

export const etcd: Store = {
  member: (host, members) => [
    ...['etcd', `--name=${host}`, `--data-dir=${host}`, '--log-level=warn'],
    `--listen-client-urls=http://${host}:2379`,
    `--advertise-client-urls=http://${host}:2379`,
    `--listen-peer-urls=http://${host}:2380`,
    `--initial-advertise-peer-urls=http://${host}:2380`,
    `--initial-cluster=${members.map((each) => `${each}=http://${each}:2380`).join()}`,
  ],
  async leads(host) {
    const status = await ask(`${host}:2379/v3/maintenance/status`, { method: 'POST', body: '{}' });
    const { leader, header } = status as { leader?: string; header: { member_id: string } };
    if (leader === undefined) throw new Error(`${host} knows no leader`);
    return leader === header.member_id;
  },
};

/** etcd grants no lease below 1.5 times its election timeout, so a lease of 1 s needs this. */
export const quickEtcd: Store = {
  ...etcd,
  member: (host, members) => [...etcd.member(host, members), '--election-timeout=500'],
};

export const kubernetes: Store = {
  ...etcd,
  front(host, members) {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
    const key = writeFor(host, 'key', privateKey.export({ type: 'pkcs1', format: 'pem' }));
    return [
      ...['kube-apiserver', `--advertise-address=${host}`, `--cert-dir=${host}`],
      `--etcd-servers=${members.map((each) => `http://${each}:2379`).join()}`,
      `--token-auth-file=${writeFor(host, 'tokens', 'bench,bench,1\n')}`,
      '--service-cluster-ip-range=10.250.0.0/24',
      '--service-account-issuer=bench',
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
    ];
  },
};

export function consul(tuning: object): Store {
  const agent = (host: string, members: readonly string[], role: object = {}) => {
    const config = JSON.stringify({
      node_name: host.replaceAll('.', '-'),
      data_dir: host,
      bind_addr: host,
      retry_join: members,
      retry_interval: '1s',
      disable_update_check: true,
      ports: { dns: -1 },
      ...tuning,
      ...role,
    });
    return ['consul', 'agent', '-config-file', writeFor(host, 'consul.json', config)];
  };
  return {
    agent,
    member: (host, members) =>
      agent(host, members, { server: true, bootstrap_expect: members.length, client_addr: host }),
    async leads(host) {
      const leader = await ask(`${host}:8500/v1/status/leader`);
      if (leader === '') throw new Error(`${host} knows no leader`);
      return leader === `${host}:8300`;
    },
    // Autopilot removes a dead server, and lets it vote again only 10 s after its return.
    async countVoters(host) {
      const raft = await ask(`${host}:8500/v1/operator/raft/configuration`);
      const { Servers } = raft as { Servers: { Voter: boolean }[] };
      return Servers.filter(({ Voter }) => Voter).length;
    },
  };
}

export function zookeeper(...timing: readonly string[]): Store {
  return {
    member(host, members) {
      writeFor(host, 'myid', String(members.indexOf(host) + 1));
      const config = [
        ...[`dataDir=${resolve(host)}`, 'clientPort=2181', 'admin.enableServer=false', ...timing],
        ...members.map((each, index) => `server.${index + 1}=${each}:2888:3888`),
      ];
      return [
        ...['java', '-Xmx1000m', '-XX:-UsePerfData', '-Djdk.net.hosts.file=/etc/hosts'],
        ...['-cp', zookeeperClassPath, 'org.apache.zookeeper.server.quorum.QuorumPeerMain'],
        writeFor(host, 'zoo.cfg', config.join('\n')),
      ];
    },
    async leads(host) {
      const socket = connect({ host, port: 2181, signal: AbortSignal.timeout(probeMs) });
      socket.write('srvr');
      const status = await text(socket);
      if (!status.includes('Mode: ')) throw new Error(`${host} knows no leader`);
      return status.includes('Mode: leader');
    },
  };
}

async function ask(url: string, options?: RequestInit): Promise<unknown> {
  const signal = AbortSignal.timeout(probeMs);
  return await (await fetch(`http://${url}`, { ...options, signal })).json();
}

function writeFor(host: string, name: string, content: string | Buffer): string {
  const file = resolve(host, name);
  mkdirSync(host, { recursive: true });
  writeFileSync(file, content);
  return file;
}
