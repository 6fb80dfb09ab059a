/** `herald/testing`: an elector in memory, for the tests of programs that lead. */
export { createTestElector } from '@herald/elector/memory';
export type { TestElector, TestElectorOptions, TestRun } from '@herald/elector/memory';
