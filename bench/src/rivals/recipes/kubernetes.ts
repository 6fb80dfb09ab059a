/** A Lease with the algorithm and the defaults of client-go's `leaderelection`, except that standbys also watch. */
import { setTimeout as delay } from 'node:timers/promises';
import { loadClient, type Lease } from './clients.ts';
import { election as name, report, type Handler, type Place } from './recipe.ts';
import { follower, serveWhile } from '#by-hand';

export interface Tuning {
  readonly leaseDurationSeconds?: number;
  readonly renewDeadlineMs?: number;
  readonly retryMs?: number;
}

const kubernetes = await loadClient('@kubernetes/client-node');
const namespace = 'default';
const path = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;

function open({ store: [server = ''] }: Place, onChange: (lease: Lease) => void) {
  const config = new kubernetes.KubeConfig();
  const cluster = { name: 'bench', server: `https://${server}:6443`, skipTLSVerify: true };
  config.loadFromClusterAndUser(cluster, { name: 'bench', token: 'bench' });
  const api = config.makeApiClient(kubernetes.CoordinationV1Api);
  const list = () => api.listNamespacedLease({ namespace });
  const informer = kubernetes.makeInformer(config, path, list);
  const start = (): void => void informer.start().catch(() => setTimeout(start, 500));
  for (const verb of ['add', 'update']) informer.on(verb, onChange);
  informer.on('error', () => setTimeout(start, 500));
  start();
  return api;
}

export function serve(place: Place, handle: Handler, tuning: Tuning) {
  const { leaseDurationSeconds = 15, renewDeadlineMs = 10_000, retryMs = 2_000 } = tuning;
  const api = open(place, observe);
  let lease: Lease | undefined;
  let expiresMs = 0;
  let untilMs = 0;
  let hasResigned = false;
  let wake: (() => void) | undefined;
  const claiming = keepClaiming();

  function observe(seen: Lease): void {
    if (Number(seen.metadata.resourceVersion) <= Number(lease?.metadata.resourceVersion)) return;
    lease = seen;
    expiresMs = performance.now() + 1_000 * leaseDurationSeconds;
    if (!seen.spec.holderIdentity) wake?.();
  }

  function write(holderIdentity: string): Promise<Lease> {
    const spec = { holderIdentity, leaseDurationSeconds, renewTime: new kubernetes.V1MicroTime() };
    const metadata = { name, resourceVersion: lease?.metadata.resourceVersion };
    const request = { name, namespace, body: { metadata, spec } };
    return lease ? api.replaceNamespacedLease(request) : api.createNamespacedLease(request);
  }

  async function claim(): Promise<void> {
    const sentMs = performance.now();
    const holder = lease?.spec.holderIdentity;
    if (holder && holder !== place.host && sentMs < expiresMs) return;
    try {
      observe(await write(place.host));
      untilMs = sentMs + renewDeadlineMs;
    } catch {
      await api.readNamespacedLease({ name, namespace }).then(observe, report);
    }
  }

  async function keepClaiming(): Promise<void> {
    while (!hasResigned) {
      await Promise.race([claim(), delay(retryMs)]);
      await Promise.race([new Promise<void>((resolve) => (wake = resolve)), delay(retryMs)]);
    }
  }

  async function resign(): Promise<void> {
    hasResigned = true;
    wake?.();
    await claiming;
    if (lease?.spec.holderIdentity === place.host) await write('');
  }

  return serveWhile(() => performance.now() < untilMs, resign, handle);
}

export async function connect(place: Place) {
  const { follow, send } = await follower();
  open(place, (lease) => follow(lease.spec.holderIdentity));
  return send;
}
