/** Starts the service and shuts it down. The order of the numbered steps matters. */
import Fastify, { type FastifyBaseLogger } from 'fastify';
import { createElector, shutDownOnSignal } from 'herald';
import pg from 'pg';
import { pino } from 'pino';
import { collectDefaultMetrics, register } from '@prometheus-io/client';
import { addService } from './service.ts';
import { createStore } from './store.ts';

function setting(name: string, fallback?: string): string {
  const value = process.env[name] ?? fallback;
  if (value !== undefined) return value;
  console.error(`payments: set the variable ${name}`);
  process.exit(2);
}

const numberOf = (name: string) => (process.env[name] ? Number(process.env[name]) : undefined);
const [host, port, bankUrl] = [setting('HOST'), setting('PORT', '8080'), setting('BANK_URL')];
const logger = pino({ level: setting('LOG_LEVEL', 'info') });
const loggerInstance: FastifyBaseLogger = logger;
// While the server closes, late callers need the guard's 421, because they do not repeat a 503.
const app = Fastify({ loggerInstance, return503OnClosing: false });

// Herald's alerts need the process's start time to notice a failure before the first scrape.
collectDefaultMetrics();

function openPool(max: number): pg.Pool {
  const pool = new pg.Pool({
    connectionString: setting('DATABASE_URL'),
    max,
    connectionTimeoutMillis: 5_000,
  });
  // Without listeners, a broken connection would end the process.
  pool.on('connect', (db) => db.on('error', (error) => logger.warn(error)));
  return pool.on('error', () => undefined);
}

// The health check has its own connection, so a busy pool does not end the leadership.
const [pool, healthPool] = [openPool(10), openPool(1)];
const service = await addService(app, createStore(pool), async (payment) => {
  const response = await fetch(bankUrl, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': payment.id },
    body: JSON.stringify(payment),
    signal: AbortSignal.timeout(5_000), // less than the 8 s that a hand-over waits
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`the bank answered ${response.status}: ${text}`);
});

// 1. Listen first, because callers arrive as soon as this replica leads.
await app.listen({ host, port: Number(port) });

// 2. Join the election. Only `elections`, `etcd` and `keys` are required.
const elector = await createElector({
  elections: { payments: `${host}:${port}` },
  // A fixed port, so that `join` and the callers' seeds can name it.
  listen: `${host}:${setting('ELECTOR_PORT', '7400')}`,
  // All three replicas, so that one with a wrong etcd does not become a second leader.
  join: setting('HERALD_JOIN', '').split(',').filter(Boolean),
  etcd: {
    // All members, so that Herald can switch to another if one fails.
    endpoints: setting('HERALD_ETCD').split(','),
    // A starting replica exits if etcd stays down for 10 s. Raise that if restarts are slow.
    waitMs: numberOf('ETCD_WAIT_MS'),
  },
  // Mutual TLS, so that only holders of these keys can join or claim to lead.
  keys: setting('HERALD_KEYS'),
  // Unset, these keep their defaults. Herald's docs/PRODUCTION.md says who needs more.
  ttlSeconds: numberOf('TTL_SECONDS'),
  surviveOutageMs: numberOf('SURVIVE_OUTAGE_MS'),
  // A leader that cannot reach its database is replaced.
  health: async () => (await healthPool.query('SELECT 1 FROM fence')).rowCount === 1,
  // A crashed leader is replaced at once. This is safe because its work ends with this process.
  lastWill: true,
  // The log explains each change of leader.
  logger,
  // Herald's alerts read these from /metrics.
  metrics: register,
});
const working = service.campaign(elector);

// 3. On a signal, finish the work and hand over. Only then close the server and the database.
await shutDownOnSignal(elector, app.server, () => app.close());
await working;
await Promise.all([pool.end(), healthPool.end()]);
