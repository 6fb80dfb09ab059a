/** Starts the program in a clone. Node caches the sources without their types, which halves the time of a start. */
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';

enableCompileCache(join(import.meta.dirname, '../../../dist/compile-cache'));
export const { ended } = await import('./main.ts');
