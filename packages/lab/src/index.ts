/**
 * The lab and the fault matrix each build their own cluster. The lab runs the published program, whereas the matrix
 * needs processes that report every moment in which they lead. Refused: one harness with two kinds of processes.
 *
 * The lab runs electors as processes and many nodes in each of a few processes. Electors must be killed. Nodes that
 * share a process take less memory.
 */

/** A real Herald cluster on one machine, and the parts of it that tests and benchmarks use. */
export { labDefaults, startLab } from './lab.ts';
export type { Lab, LabOptions } from './lab.ts';
export { labNames } from './names.ts';
export { readKeys } from './security.ts';
export { Controls } from './dev/controls.ts';
export { devCommand } from './dev/dev.ts';
export { LabPage } from './dev/page.ts';
export { Leaderships } from './leaderships.ts';
export type { ObservedLeadership } from './leaderships.ts';
export { quantile, spreadOf } from './statistics.ts';
export type { Spread } from './statistics.ts';
export { formatMs, Terminal } from './terminal.ts';
