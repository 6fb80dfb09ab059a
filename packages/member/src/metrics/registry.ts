/**
 * Adds metrics to a prom-client registry. A registry only uses a metric's `name`, `get()` and `reset()`, so this file
 * does not import prom-client, and works with any installed copy. A registry rejects duplicate names, so the members of
 * one process share a collector for each name.
 */
import type { Warn } from '@herald/base';
import type { Labels, Metric, Metrics } from './metrics.ts';

/** A `Registry` of prom-client 14 or 15. */
export interface MetricsRegistry {
  /** Adds a metric, as in prom-client's `Registry`. */
  registerMetric(metric: never): void;
  /** Returns the metric with this name, if one is registered. */
  getSingleMetric(name: string): unknown;
  /** Removes the metric with this name. */
  removeSingleMetric(name: string): void;
}

export const registryMethods = ['registerMetric', 'getSingleMetric', 'removeSingleMetric'];

interface RegisterOptions {
  /** The value of the label `elector`. Default: no such label, for a process with one member. */
  readonly elector?: string;
  /** Called if the registry already has another metric of this name. Herald's metric is then left out. */
  readonly warn?: Warn;
}

interface SampleSource {
  readonly labels: Labels;
  readonly read: Metric['read'];
}

/** `Symbol.for` gives all copies of Herald in one process the same symbol. */
const sourcesKey = Symbol.for('herald.metric.sources');

class Collector {
  /** Not readonly, because a registry for OpenMetrics removes `_total` from the name. */
  name: string;
  readonly help: string;
  readonly type: Metric['type'];
  readonly aggregator = 'sum';
  readonly [sourcesKey] = new Set<SampleSource>();

  constructor({ help, name, type }: Metric) {
    this.name = name;
    this.help = help;
    this.type = type;
  }

  get(): Promise<object> {
    const { aggregator, help, name, type } = this;
    const values = [...this[sourcesKey]].flatMap((source) =>
      source.read().map(({ labels, suffix, value }) => ({
        value,
        labels: { ...labels, ...source.labels },
        ...(suffix !== undefined && { metricName: name + suffix }),
      })),
    );
    return Promise.resolve({ aggregator, help, name, type, values });
  }

  reset(): void {
    // Nothing to reset, because the members keep the counts.
  }
}

/** @returns A function that removes the metrics again. */
export function register(
  registry: MetricsRegistry,
  { all }: Metrics,
  { elector, warn }: RegisterOptions = {},
): () => void {
  const collectors = all.flatMap((metric) => {
    const found = registry.getSingleMetric(metric.name) ?? new Collector(metric);
    if (isCollector(found)) return [{ metric, collector: found }];
    warn?.('metrics', `the registry has another ${metric.name}, so Herald's is left out`);
    return [];
  });
  const existingSources = collectors.flatMap(({ collector }) => [...collector[sourcesKey]]);
  const labels =
    elector === undefined ? {} : { elector: uniqueElectorLabel(existingSources, elector) };
  const removals = collectors.map(({ collector, metric: { name, read } }) => {
    const source = { labels, read };
    collector[sourcesKey].add(source);
    registry.registerMetric(collector as never);
    return () => {
      collector[sourcesKey].delete(source);
      const isUnused = collector[sourcesKey].size === 0;
      if (isUnused && registry.getSingleMetric(name) === collector)
        registry.removeSingleMetric(name);
    };
  });
  return () => {
    for (const remove of removals) remove();
  };
}

function isCollector(metric: object): metric is Collector {
  return sourcesKey in metric;
}

/**
 * Adds a suffix if `id` is taken. Electors of different clusters can share an id, and Prometheus drops duplicate
 * series.
 */
function uniqueElectorLabel(existingSources: readonly SampleSource[], id: string): string {
  const taken = new Set(existingSources.map(({ labels }) => labels['elector']));
  let unique = id;
  for (let count = 2; taken.has(unique); count++) unique = `${id}#${count}`;
  return unique;
}
