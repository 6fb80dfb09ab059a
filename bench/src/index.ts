/** The helpers that other measured documents share with docs/BENCHMARKS.md, and the judge of overlaps. */
export { circumstancesOf, markdownTable, median } from './figures.ts';
export type { Circumstances } from './figures.ts';
export { findOverlaps } from './overlaps.ts';
