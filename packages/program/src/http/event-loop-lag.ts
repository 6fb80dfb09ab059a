/**
 * Measures stalls of the event loop, which are what ends a lease. It takes the place of the default metrics of the same
 * names, whose sampler would wake a resting process a hundred times a second.
 */
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import type { Gauge, Registry } from '@prometheus-io/client';

/** Every stall that is longer is measured, and appears shorter by at most this much. */
export const lagSampleMs = 125;

const statistics: Readonly<Record<string, (lags: RecordableHistogram) => number>> = {
  min: ({ min }) => min,
  max: ({ max }) => max,
  mean: ({ mean }) => mean,
  stddev: ({ stddev }) => stddev,
  p50: (lags) => lags.percentile(50),
  p90: (lags) => lags.percentile(90),
  p99: (lags) => lags.percentile(99),
};

/**
 * Replaces the gauges `nodejs_eventloop_lag_*_seconds`. Each scrape reports how late a timer was since the last one.
 */
export function measureEventLoopLag(registry: Registry, gaugeClass: typeof Gauge): void {
  const lags = createHistogram();
  let lastMs = performance.now();
  setInterval(() => {
    const nowMs = performance.now();
    lags.record(Math.max(1, Math.round(1_000 * (nowMs - lastMs - lagSampleMs))));
    lastMs = nowMs;
  }, lagSampleMs).unref();

  const gauges = Object.entries(statistics).map(([statistic, microsecondsOf], index) => {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    const help = `How late the event loop ran a timer since the last scrape: ${statistic}.`;
    registry.removeSingleMetric(name);
    const gauge = new gaugeClass({
      name,
      help,
      registers: [registry],
      ...(index === 0 && { collect }),
    });
    return { gauge, microsecondsOf };
  });

  /** Sets all gauges at once, because it clears the samples. Without a new sample, they keep their values. */
  function collect(): void {
    if (lags.count === 0) return;
    for (const { gauge, microsecondsOf } of gauges) gauge.set(microsecondsOf(lags) / 1e6);
    lags.reset();
  }
}
