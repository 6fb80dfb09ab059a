/**
 * A real Herald cluster on one machine, and the parts of it that tests and benchmarks use. It runs the published
 * program. The fault matrix builds its own cluster, because its processes must report every moment in which they lead.
 */
export { labDefaults, startLab } from './lab.ts';
export type { Lab, LabOptions } from './lab.ts';
export { startLaggingNode } from './lagging-node.ts';
export { labNames } from './names.ts';
export { readKeys } from './security.ts';
export { Controls } from './dev/controls.ts';
export { devCommand } from './dev/dev.ts';
export { LabPage } from './dev/page.ts';
export { Leaderships } from './leaderships.ts';
export type { ObservedLeadership } from './leaderships.ts';
export { spreadOf } from './statistics.ts';
export type { Spread } from './statistics.ts';
export { formatMs, Terminal } from './terminal.ts';
