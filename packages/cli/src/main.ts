/** The entry point of the program `herald`. */
import { runProgram } from '@herald/program';
import { createProgram } from './program.ts';

await runProgram(createProgram());
