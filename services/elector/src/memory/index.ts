/** `herald/testing`: an elector in memory, for the tests of programs that lead. */
export { createTestElector } from './test-elector.ts';
export type { TestElector, TestElectorOptions } from './test-elector.ts';
export type { TestRun } from './test-election.ts';
