/** The entry point of the program `herald`. */
import { runProgram } from '@herald/program';
import { createProgram } from './program.ts';

// Without a listener, SIGUSR1 opens Node's debugger, through which any local process could read the keys. The listener
// is added here because a command takes a while to load. `run` and `once` forward the signal instead.
if (['elector', 'node'].includes(process.argv[2] ?? '')) process.on('SIGUSR1', () => undefined);

/** `bin/herald.js` awaits it, because top-level `await` would turn off the bundler's merging of files. */
export const ended = runProgram(createProgram());
