/** Runs a command only while an elector leads. */
export { CommandCheck } from './command-check.ts';
export { containerStart } from './container-start.ts';
export { watchStarts } from './failed-start.ts';
export { programProblem } from './find-program.ts';
export { launcherProblem } from './launcher-problem.ts';
export { preloadWarning } from './preload.ts';
export { Probe } from './probe.ts';
export { Runner } from './runner.ts';
export type { RunningElector } from './runner.ts';
export { parseStandby, standbyProblem } from './standby.ts';
export { watchTerminal } from './terminal.ts';
export { watchLeaderAddress, watchStandbyAddress } from './watch-address.ts';
export { watchCommand } from './watch-command.ts';
