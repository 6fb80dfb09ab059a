/**
 * Metrics shared by electors and nodes. This module avoids loading the Prometheus client, because library code imports
 * it.
 */
export { DeferredWork } from './deferred-work.ts';
export { exposeKeys } from './key-metrics.ts';
export { LeaderMeter } from './leader-metrics.ts';
export { LeaderSilence } from './leader-silence.ts';
export { exposeMember } from './member-metrics.ts';
export { Metrics, samplesOf } from './metrics.ts';
export { register, registryMethods } from './registry.ts';
export type { MetricsRegistry } from './registry.ts';
