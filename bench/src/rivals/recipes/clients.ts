/** Loads the rivals' clients. They are no dependencies of Herald, so the parts in use are typed here. */
import type { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

export const clientVersions = {
  undici: '8.14.1',
  consul: '2.0.1',
  'node-zookeeper-client': '1.1.3',
  '@kubernetes/client-node': '2.0.3',
} as const satisfies Record<keyof Clients, string>;

export type ClientName = keyof Clients;

export function clientFolder(cache: string, name: ClientName): string {
  return join(cache, `${name.replace('/', '-')}-${clientVersions[name]}`);
}

/** The working folder has to be the cache in which the clients are installed. */
export async function loadClient<Name extends ClientName>(name: Name): Promise<Clients[Name]> {
  const { resolve } = createRequire(join(clientFolder(process.cwd(), name), 'package.json'));
  const loaded = (await import(pathToFileURL(resolve(name)).href)) as { default?: unknown };
  return (loaded.default ?? loaded) as Clients[Name];
}

interface Clients {
  undici: { Agent: new (options: object) => NonNullable<RequestInit['dispatcher']> };
  consul: new (options: object) => Consul;
  'node-zookeeper-client': {
    createClient(servers: string, options: object): ZooKeeper;
    CreateMode: { EPHEMERAL_SEQUENTIAL: number };
  };
  '@kubernetes/client-node': {
    CoordinationV1Api: unknown;
    KubeConfig: new () => {
      loadFromClusterAndUser(cluster: object, user: object): void;
      makeApiClient(
        kind: unknown,
      ): Record<`${LeaseVerb}NamespacedLease`, Request<Lease>> & { listNamespacedLease: Request };
    };
    V1MicroTime: new () => Date;
    makeInformer(
      config: object,
      path: string,
      list: () => unknown,
    ): EventEmitter & { start(): Promise<void> };
  };
}

type Request<Answer = unknown> = (options: object) => Promise<Answer>;
type Callback<Answer> = (error: Error | null, answer: Answer) => void;
type LeaseVerb = 'create' | 'read' | 'replace';

interface Consul {
  agent: { check: { register: Request } };
  kv: { get: Request; set: Request };
  session: { create: Request<{ ID: string }>; renew: Request; destroy: Request };
  watch(options: object): EventEmitter;
}

export interface ConsulEntry {
  readonly Session?: string;
  readonly Value: string;
}

export interface ZooKeeper extends EventEmitter {
  connectionManager: { socket: Socket };
  connect(): void;
  close(): void;
  getSessionId(): Buffer;
  getSessionTimeout(): number;
  getChildren(path: string, watcher: () => void, done: Callback<string[]>): void;
  create(path: string, mode: number, done: Callback<string>): void;
  mkdirp(path: string, done: Callback<string>): void;
  exists(path: string, done: Callback<unknown>): void;
}

export interface Lease {
  readonly metadata: { readonly resourceVersion: string };
  readonly spec: { readonly holderIdentity?: string };
}
