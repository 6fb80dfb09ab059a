/** The rows of the table, with all their settings. "Tuned" aims at Herald's default lease of 3 s. */
import type { callers } from './callers.ts';
import type * as Consul from './recipes/consul.ts';
import type * as Etcd3 from './recipes/etcd3.ts';
import type * as Herald from './recipes/herald.ts';
import type * as Kubernetes from './recipes/kubernetes.ts';
import type * as ZooKeeper from './recipes/zookeeper.ts';
import { consul, etcd, kubernetes, quickEtcd, zookeeper, type Store } from './stores.ts';

type EventName = (typeof callers)[keyof typeof callers]['events'][number];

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
  /**
   * The events besides SIGTERM whose outage is known to be short. Listing one only saves its trial on the shared
   * machine.
   */
  readonly short?: readonly EventName[];
  /** The only events of the row, if it leaves some out. */
  readonly only?: readonly EventName[];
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

/** These rows show what a lease of 1 s gains if a machine goes down. */
const silentOnly = { only: ['silent'], short: ['silent'] } as const;

export const systems = {
  herald: herald('defaults', {}),
  'herald-all': {
    ...herald('all options', {
      elector: { surviveOutageMs, lastWill: true },
      call: { verify: true },
    }),
    short: ['kill', 'store-down'],
  },
  'etcd3-tuned': tunedEtcd3('tuned', 3),
  'consul-tuned': {
    title: 'Consul, tuned',
    store: consul({ session_ttl_min: '1s', performance: { raft_multiplier: 1 } }),
    usage: {
      recipe: 'consul',
      // Consul doubles each TTL.
      tuning: { ttlMs: 1_500, leadMs: 2_700, lockdelay: '1ms', checkInterval: '1s' },
    },
    short: ['kill'],
  },
  'zookeeper-tuned': {
    title: 'ZooKeeper, tuned',
    store: zookeeper('tickTime=500', 'initLimit=20', 'syncLimit=2'),
    usage: { recipe: 'zookeeper', tuning: { sessionTimeout: 3_000, spinDelay: 100 } },
  },
  'kubernetes-tuned': {
    title: 'Kubernetes, tuned',
    store: kubernetes,
    usage: {
      recipe: 'kubernetes',
      tuning: { leaseDurationSeconds: 3, renewDeadlineMs: 2_700, retryMs: 400 },
    },
  },
  'herald-second': {
    ...herald(
      'all options, lease of 1 s',
      { elector: { ttlSeconds: 1, surviveOutageMs, lastWill: true }, call: { verify: true } },
      quickEtcd,
    ),
    ...silentOnly,
  },
  'etcd3-second': { ...tunedEtcd3('lease of 1 s', 1, quickEtcd), ...silentOnly },
} satisfies Record<string, System>;

export type SystemName = keyof typeof systems;

export const systemNames = Object.keys(systems) as SystemName[];

/** Lanes with slow restarts begin first, so that all end at about the same time. */
export const longestFirst = new Set<SystemName>([
  'zookeeper-tuned',
  'consul-tuned',
  'kubernetes-tuned',
  'etcd3-tuned',
  ...systemNames,
]);
