/**
 * Three ways to follow the leader directly in etcd, with the usual Node library: a plain watch, a
 * carefully written watch, and the library's own election.
 */
import { readFileSync } from 'node:fs';
import type { TlsFiles } from '@herald/testbed';
import { Election, Etcd3, type IKeyValue } from 'etcd3';
import { ConnectionPool } from 'etcd3/lib/connection-pool.js';

/** Receives the leader that a user would see; undefined means "unknown". */
export type Tell = (leaderId?: string) => void;

export interface EtcdTarget {
  /** The watch is opened at the last of them. */
  readonly endpoints: readonly string[];
  /** The prefix of the lab's candidates: `PREFIX/CLUSTER`. */
  readonly clusterPath: string;
  readonly election: string;
  /** For an etcd that speaks TLS. */
  readonly tls?: TlsFiles | undefined;
}

/**
 * The shortest ping interval that etcd accepts. It answers more frequent pings by ending the
 * connection.
 */
const keepAlive = { 'grpc.keepalive_time_ms': 5_100, 'grpc.keepalive_timeout_ms': 1_000 };
/** The delay that the documentation of `Election` uses. */
const observeAgainMs = 5_000;

/**
 * Reports the oldest candidate. With `isCareful` it pings the server, and reports no leader while
 * it is disconnected.
 */
export async function watchKeys(target: EtcdTarget, isCareful: boolean, tell: Tell): Promise<void> {
  const client = connect(target, isCareful ? keepAlive : {});
  const prefix = `${target.clusterPath}/${target.election}/`;
  const { kvs, header } = await client.getAll().prefix(prefix).exec();
  const candidates = new Map(kvs.map((each) => [each.key.toString(), each]));
  const next = String(BigInt(header.revision) + 1n);
  const watcher = await client.watch().prefix(prefix).startRevision(next).create();
  const reportOldest = (): void => {
    const byAge = [...candidates.values()].sort((a, b) => ageOrder(a) - ageOrder(b));
    tell(byAge[0] && leaderIn(byAge[0].value.toString()));
  };
  watcher.on('put', (each) => {
    candidates.set(each.key.toString(), each);
    reportOldest();
  });
  watcher.on('delete', ({ key }) => {
    candidates.delete(key.toString());
    reportOldest();
  });
  // The watcher resumes by itself from the revision that it had reached.
  watcher.on('error', () => undefined);
  if (isCareful) {
    watcher.on('disconnected', () => tell());
    watcher.on('connected', reportOldest);
  }
  reportOldest();
}

export async function observeElection(target: EtcdTarget, tell: Tell): Promise<void> {
  // etcd3's elections have the same layout as Herald's, apart from the prefix.
  (Election as { prefix: string }).prefix = target.clusterPath;
  const election = connect(target, {}).election(target.election);
  const observe = async (): Promise<void> => {
    const observer = await election.observe();
    const reportLeader = (): void => {
      const value = observer.leader();
      tell(value === undefined ? undefined : leaderIn(value));
    };
    observer.on('change', reportLeader);
    observer.on('error', observeLater);
    reportLeader();
  };
  const observeLater = (): void => {
    setTimeout(() => void observe().catch(observeLater), observeAgainMs);
  };
  await observe();
}

/** Writes the leader directly, without an election, in a value as large as an elector's. */
export function leaderWriter(target: EtcdTarget): Disposable & {
  readonly write: (id: string) => Promise<void>;
} {
  const { clusterPath, election } = target;
  const client = connect(target, {});
  const leader = { id: 'elector-1', address: '127.0.0.1:7000', metadata: { zone: 'lab' } };
  const rest = { election, leader, electorAddress: '127.0.0.1:7001', ttlMs: 3_000 };
  return {
    write: async (id) => {
      await client.put(`${clusterPath}/${election}/0`).value(JSON.stringify({ id, ...rest }));
    },
    [Symbol.dispose]: () => {
      client.close();
    },
  };
}

let clients = 0;

/**
 * Creates a client with its own connections, as on a separate machine. grpc-js would share them
 * between clients with equal options.
 */
function connect({ endpoints, tls }: EtcdTarget, grpcOptions: object): Etcd3 {
  const own = { 'grpc.primary_user_agent': `client-${++clients}` };
  const secure = tls && {
    credentials: {
      rootCertificate: readFileSync(tls.ca),
      certChain: readFileSync(tls.cert),
      privateKey: readFileSync(tls.key),
    },
  };
  // TLS does not allow an IP address as the name of a server.
  const name = tls && { 'grpc.ssl_target_name_override': 'localhost' };
  const options = { ...own, ...name, ...grpcOptions };
  return new Etcd3({ hosts: [...endpoints], ...secure, grpcOptions: options });
}

/**
 * While this is on, etcd3 connects to the last of its hosts instead of a random one, so that the
 * benchmark can stop that host.
 */
export function pinToLastHost(isPinned: boolean): void {
  ConnectionPool.deterministicOrder = isPinned;
}

function ageOrder({ create_revision }: IKeyValue): number {
  return Number(create_revision);
}

function leaderIn(value: string): string {
  return (JSON.parse(value) as { readonly id: string }).id;
}
