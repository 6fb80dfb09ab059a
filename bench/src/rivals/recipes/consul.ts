/** A lock as in Consul's Go API, with its defaults, through the agent on the same machine. */
import { setTimeout as delay } from 'node:timers/promises';
import { loadClient, type ConsulEntry } from './clients.ts';
import { election as key, port, report, type Handler, type Place } from './recipe.ts';
import { follower, serveWhile } from '#by-hand';

export interface Tuning {
  readonly ttlMs?: number;
  /** For how long after a renewal the replica leads. */
  readonly leadMs?: number;
  readonly lockdelay?: string;
  /** The interval of a TCP check, which ends the session of a crashed process. */
  readonly checkInterval?: string;
}

const Consul = await loadClient('consul');
const consul = new Consul({ host: '127.0.0.1' });

function watch(onChange: (entry?: ConsulEntry) => void): void {
  const watcher = consul.watch({ method: consul.kv.get, options: { key }, backoffMax: 500 });
  watcher.on('change', onChange).on('error', report);
}

export function serve({ host }: Place, handle: Handler, tuning: Tuning) {
  const { ttlMs = 15_000, leadMs = ttlMs, lockdelay = '15s', checkInterval: interval } = tuning;
  const check = { name: 'service', tcp: `${host}:${port}`, interval, status: 'passing' };
  const checks = ['serfHealth', ...(interval ? [check.name] : [])];
  const timeout = ttlMs / 2;
  let session: string | undefined;
  let holder: string | undefined;
  let untilMs = 0;
  let hasResigned = false;

  async function keepSession(): Promise<void> {
    while (!hasResigned) {
      try {
        const sentMs = performance.now();
        if (!session && interval) await consul.agent.check.register(check);
        session ??= (await consul.session.create({ ttl: `${ttlMs}ms`, lockdelay, checks, timeout }))
          .ID;
        await consul.session.renew({ id: session, timeout });
        untilMs = sentMs + leadMs;
        await delay(ttlMs / 3);
      } catch (error) {
        if ((error as { statusCode?: number }).statusCode === 404) session = undefined;
        await delay(200);
      }
    }
  }

  function acquire(): void {
    if (holder || !session || hasResigned) return;
    consul.kv.set({ key, value: host, acquire: session, timeout: 1_000 }).catch(report);
  }

  async function resign(): Promise<void> {
    hasResigned = true;
    // A release has no lock delay.
    await consul.kv.set({ key, value: '', release: session });
    await consul.session.destroy({ id: session });
  }

  watch((entry) => {
    holder = entry?.Session;
    acquire();
  });
  // Consul does not announce the end of a lock delay.
  setInterval(acquire, 200);
  void keepSession();
  const leads = () => session !== undefined && holder === session && performance.now() < untilMs;
  return serveWhile(leads, resign, handle);
}

export async function connect() {
  const { follow, send } = await follower();
  watch((entry) => follow(entry?.Session && entry.Value));
  return send;
}
