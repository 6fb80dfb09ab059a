/** The metrics of any member. Libraries import this, so it does not load prom-client. */
export { exposeKeys } from './key-metrics.ts';
export { LeaderMeter } from './leader-metrics.ts';
export { LeaderSilence } from './leader-silence.ts';
export { exposeMember } from './member-metrics.ts';
export { Metrics, samplesOf } from './metrics.ts';
export { register, registryMethods } from './registry.ts';
export type { MetricsRegistry } from './registry.ts';
