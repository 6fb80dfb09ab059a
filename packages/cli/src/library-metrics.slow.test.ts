/** Tests that `createElector({ metrics })` adds the metrics of the shipped alerts to a program's own registry. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Registry } from 'prom-client';
import {
  eventually,
  foundCluster,
  runHerald,
  startEtcd,
  temporaryFolder,
  type EtcdServer,
} from '@herald/testbed';
import { createElector, type Elector, type ElectorOptions } from './index.ts';

const require = createRequire(import.meta.url);
const loadedByHerald = Object.keys(require.cache).filter((path) =>
  /prom-client|@prometheus-io/.test(path),
);
const prom = await import('prom-client');

let etcd: EtcdServer;
before(async () => {
  etcd = await startEtcd();
});
after(() => etcd[Symbol.asyncDispose]());

function start(options: Partial<ElectorOptions>): Promise<Elector> {
  const place = { etcd: etcd.endpoint, listen: '127.0.0.1:0', handleSignals: false };
  return createElector({ elections: ['payments'], ttlSeconds: 60, ...place, ...options });
}

async function seriesOf(registry: Registry, name: string): Promise<readonly string[]> {
  return (await registry.metrics()).split('\n').filter((line) => line.startsWith(`${name}{`));
}

test('the library does not load a Prometheus client', () => {
  assert.deepEqual(loadedByHerald, []);
});

test('each metric that an alert names has a series, and a refused key is counted', async (t) => {
  await using folder = await temporaryFolder('metrics');
  await runHerald(['certs', '--cluster', 'prod', '--elector', 'elector-1', '--out', folder.path]);
  const keys = join(folder.path, 'elector-1');
  await foundCluster(etcd, 'prod');
  const metrics = new prom.Registry();
  // Captures the timer that reloads the keys, so that the test can fire it.
  const intervals = t.mock.method(globalThis, 'setInterval');
  await using elector = await start({ keys, metrics });
  elector.election('payments').schedule('0 3 * * *', () => undefined);
  await elector.election('payments').leadership().next();

  const path = new URL('../../../deploy/prometheus/alerts.yml', import.meta.url);
  const names = new Set((await readFile(path, 'utf8')).match(/\bherald_\w+/g));
  // This one has a series only for a present condition.
  assert.ok(names.delete('herald_condition') && names.size > 0);
  for (const name of [...names, 'herald_news_hops_count', 'herald_elector_etcd_calls_total']) {
    await eventually(name, async () => (await seriesOf(metrics, name)).length > 0);
  }
  assert.deepEqual(await seriesOf(metrics, 'herald_leader_changes_total'), [
    'herald_leader_changes_total{election="payments",elector="elector-1"} 1',
  ]);

  t.mock.method(process, 'emitWarning', () => undefined);
  await writeFile(join(keys, 'cert.pem'), 'damaged');
  intervals.mock.calls[0]!.arguments[0]();
  await eventually('the reload', async () =>
    (await seriesOf(metrics, 'herald_reloads_total')).some((line) => line.endsWith(' 1')),
  );
  assert.deepEqual(await seriesOf(metrics, 'herald_reloads_total'), [
    'herald_reloads_total{outcome="replaced",elector="elector-1"} 0',
    'herald_reloads_total{outcome="refused",elector="elector-1"} 1',
  ]);
  assert.match((await seriesOf(metrics, 'herald_condition')).join(), /code="KEYS_/);
});

test('electors can share a registry, and a closed elector removes its series', async () => {
  const metrics = new prom.Registry();
  const leading = async () => (await seriesOf(metrics, 'herald_elector_leading')).join();
  const series = (id: string, value: number) =>
    `herald_elector_leading{election="payments",elector="${id}"} ${value}`;
  {
    await using a = await start({ id: 'a', insecure: true, metrics });
    await a.election('payments').leadership().next();
    await using b = await start({ id: 'b', insecure: true, metrics });
    assert.equal(await leading(), [series('a', 1), series('b', 0)].join());
    await a.close();
    await eventually('b leads', () => b.election('payments').isLeader());
    await using again = await start({ id: 'a', insecure: true, metrics });
    assert.equal(await leading(), [series('b', 1), series(again.id, 0)].join());
  }
  assert.deepEqual(metrics.getMetricsAsArray(), []);
});

test('a metrics option that is not a Registry is rejected', async () => {
  await assert.rejects(start({ insecure: true, metrics: prom as never }), {
    code: 'INVALID_ARGUMENT',
    message: /^metrics: must be a Registry of prom-client/,
  });
});
