import { join } from 'node:path';
import { runProgram } from '@herald/program';
import { program } from './program.ts';

// Let all programs share a compile cache, because stripping their types would cost seconds and memory that no user
// pays.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, '../../dist/compile-cache');

await runProgram(program);
