import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { Metrics } from './metrics.ts';
import { register } from './registry.ts';

function metricsWithGauge(value: number): Metrics {
  const metrics = new Metrics();
  metrics.gauge('level', 'Level', () => [{ value }]);
  return metrics;
}

async function seriesOf(registry: Registry): Promise<readonly string[]> {
  return (await registry.metrics()).split('\n').filter((line) => /^\w/.test(line));
}

for (const type of [Registry.PROMETHEUS_CONTENT_TYPE, Registry.OPENMETRICS_CONTENT_TYPE]) {
  test(`counters and histograms produce the same output as prom-client's in the format ${type}`, async () => {
    const [ours, theirs] = [new Registry(), new Registry()];
    for (const registry of [ours, theirs]) registry.setContentType(type as never);
    const metrics = new Metrics();
    const count = metrics.events('calls_total', 'Calls');
    const observe = metrics.histogram('hops', 'Hops', [0, 1, 2.5]);
    const remove = register(ours, metrics);
    const shared = { labelNames: ['kind'], registers: [theirs] };
    const counter = new Counter({ name: 'calls_total', help: 'Calls', ...shared });
    const histogram = new Histogram({
      name: 'hops',
      help: 'Hops',
      buckets: [0, 1, 2.5],
      ...shared,
    });
    for (const [index, value] of [0, 1, 1.5, 2.5, 9].entries()) {
      const labels = { kind: index % 2 === 0 ? 'even' : 'odd' };
      count(labels);
      counter.inc(labels);
      observe(labels, value);
      histogram.observe(labels, value);
      assert.equal(await ours.metrics(), await theirs.metrics());
    }
    remove();
    assert.deepEqual(ours.getMetricsAsArray(), []);
  });
}

test('two electors with the same id register and remove separate series in one registry', async () => {
  const registry = new Registry();
  const removeFirst = register(registry, metricsWithGauge(1), { elector: 'a' });
  register(registry, metricsWithGauge(2), { elector: 'a' });
  assert.deepEqual(await seriesOf(registry), ['level{elector="a"} 1', 'level{elector="a#2"} 2']);
  removeFirst();
  assert.deepEqual(await seriesOf(registry), ['level{elector="a#2"} 2']);
});

test("an application's metric with the same name is neither replaced nor removed", async () => {
  const registry = new Registry();
  const removeFirst = register(registry, metricsWithGauge(1));
  registry.clear();
  new Gauge({ name: 'level', help: 'Level', registers: [registry] }).set(7);
  const warnings: string[] = [];
  register(registry, metricsWithGauge(2), { warn: (_, text) => warnings.push(text) })();
  removeFirst();
  assert.deepEqual(await seriesOf(registry), ['level 7']);
  assert.deepEqual(warnings, ["the registry has another level, so Herald's is left out"]);
});
