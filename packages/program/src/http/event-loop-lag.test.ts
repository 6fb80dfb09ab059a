import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectDefaultMetrics, Gauge, Registry } from '@prometheus-io/client';
import { eventually } from '@herald/testbed';
import { lagSampleMs, measureEventLoopLag } from './event-loop-lag.ts';

test('a stall is reported by a later scrape, even if a scrape comes before the timer', async () => {
  const register = new Registry();
  const never = 3_600_000;
  collectDefaultMetrics({
    register,
    eventLoopMonitoringPrecision: never,
    eventLoopUtilizationTimeout: never,
  });
  measureEventLoopLag(register, Gauge);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200 + lagSampleMs);
  await eventually('the stall', async () => {
    const [, seconds] = /^nodejs_eventloop_lag_max_seconds (.*)/m.exec(await register.metrics())!;
    return Number(seconds) >= 0.19;
  });
  assert.match(await register.metrics(), /^nodejs_eventloop_lag_p99_seconds \d/m);
});
