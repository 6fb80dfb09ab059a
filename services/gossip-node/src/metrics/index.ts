/** The metrics of any member. Libraries import this, so it loads neither prom-client nor the rest of this package. */
export { exposeKeys } from './key-metrics.ts';
export { LeaderMeter } from './leader-metrics.ts';
export { exposeMember } from './member-metrics.ts';
export { Metrics, samplesOf } from './metrics.ts';
export { register, registryMethods } from './registry.ts';
export type { MetricsRegistry } from './registry.ts';
