/** The helpers that other measured documents share with docs/BENCHMARKS.md. */
export { circumstancesOf, markdownTable, median } from './figures.ts';
export type { Circumstances } from './figures.ts';
