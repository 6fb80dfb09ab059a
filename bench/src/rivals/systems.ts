/** The rows of the table, with all their settings. "Tuned" aims at Herald's default lease of 3 s. */
import type * as Consul from './recipes/consul.ts';
import type * as Etcd3 from './recipes/etcd3.ts';
import type * as Herald from './recipes/herald.ts';
import type * as Kubernetes from './recipes/kubernetes.ts';
import type * as ZooKeeper from './recipes/zookeeper.ts';
import { consul, etcd, kubernetes, quickEtcd, zookeeper, type Store } from './stores.ts';

export type Usage =
  | { readonly recipe: 'herald'; readonly tuning: Herald.Tuning }
  | { readonly recipe: 'etcd3'; readonly tuning: Etcd3.Tuning }
  | { readonly recipe: 'consul'; readonly tuning: Consul.Tuning }
  | { readonly recipe: 'zookeeper'; readonly tuning: ZooKeeper.Tuning }
  | { readonly recipe: 'kubernetes'; readonly tuning: Kubernetes.Tuning };

export type RecipeName = Usage['recipe'];

export interface System {
  readonly title: string;
  readonly store: Store;
  readonly usage: Usage;
}

function herald(title: string, tuning: Herald.Tuning, store = etcd): System {
  return { title: `Herald, ${title}`, store, usage: { recipe: 'herald', tuning } };
}

function tunedEtcd3(title: string, ttlSeconds: number, store = etcd): System {
  const grpcOptions = {
    'grpc.keepalive_time_ms': 6_000,
    'grpc.keepalive_timeout_ms': 1_000,
    'grpc.max_reconnect_backoff_ms': 1_000,
  };
  const tuning = { ttlSeconds, callMs: 1_000, grpcOptions };
  return { title: `\`etcd3\`, ${title}`, store, usage: { recipe: 'etcd3', tuning } };
}

const surviveOutageMs = 30_000;

export const systems = {
  herald: herald('defaults', {}),
  'herald-will': herald('last will', { elector: { lastWill: true } }),
  'herald-verify': herald('`verify`', { call: { verify: true } }),
  'herald-survive': herald('survives 30 s', { elector: { surviveOutageMs } }),
  'herald-all': herald('survives 30 s, last will, `verify`', {
    elector: { surviveOutageMs, lastWill: true },
    call: { verify: true },
  }),
  'herald-second': herald(
    'lease of 1 s',
    { elector: { ttlSeconds: 1, surviveOutageMs, lastWill: true }, call: { verify: true } },
    quickEtcd,
  ),
  etcd3: { title: '`etcd3`, defaults', store: etcd, usage: { recipe: 'etcd3', tuning: {} } },
  'etcd3-tuned': tunedEtcd3('tuned', 3),
  'etcd3-second': tunedEtcd3('lease of 1 s', 1, quickEtcd),
  consul: { title: 'Consul, defaults', store: consul(), usage: { recipe: 'consul', tuning: {} } },
  'consul-tuned': {
    title: 'Consul, tuned',
    store: consul({ session_ttl_min: '1s', performance: { raft_multiplier: 1 } }),
    usage: {
      recipe: 'consul',
      // Consul doubles each TTL.
      tuning: { ttlMs: 1_500, leadMs: 2_700, lockdelay: '1ms', checkInterval: '1s' },
    },
  },
  zookeeper: {
    title: 'ZooKeeper, defaults',
    store: zookeeper('tickTime=2000', 'initLimit=10', 'syncLimit=5'),
    usage: { recipe: 'zookeeper', tuning: {} },
  },
  'zookeeper-tuned': {
    title: 'ZooKeeper, tuned',
    store: zookeeper('tickTime=500', 'initLimit=20', 'syncLimit=2'),
    usage: { recipe: 'zookeeper', tuning: { sessionTimeout: 3_000, spinDelay: 100 } },
  },
  kubernetes: {
    title: 'Kubernetes, defaults',
    store: kubernetes,
    usage: { recipe: 'kubernetes', tuning: {} },
  },
  'kubernetes-tuned': {
    title: 'Kubernetes, tuned',
    store: kubernetes,
    usage: {
      recipe: 'kubernetes',
      tuning: { leaseDurationSeconds: 3, renewDeadlineMs: 2_700, retryMs: 400 },
    },
  },
} satisfies Record<string, System>;

export type SystemName = keyof typeof systems;

export const systemNames = Object.keys(systems) as SystemName[];

/** Lanes with long leases or slow restarts begin first, so that all end at about the same time. */
export const longestFirst = new Set<SystemName>([
  'etcd3',
  'consul',
  'zookeeper',
  'kubernetes',
  'zookeeper-tuned',
  'consul-tuned',
  'kubernetes-tuned',
  'etcd3-tuned',
  ...systemNames,
]);
