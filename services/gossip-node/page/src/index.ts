/** Exports the drawing of the tree for the pictures in the documents. */
export type { Census } from './contract.ts';
export { dotsOf } from './dots.ts';
export type { Dot } from './dots.ts';
export { addLink, pointAt, polarOf } from './link-path.ts';
export { describeWave, waveOf } from './wave.ts';
