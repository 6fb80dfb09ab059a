/** The entry point of the program `herald`. */
import { runProgram } from '@herald/program';
import { createProgram } from './program.ts';

/** `bin/herald.js` awaits it, because top-level `await` would turn off the bundler's merging of files. */
export const ended = runProgram(createProgram());
