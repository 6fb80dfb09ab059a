import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { TestbedError } from '../testbed-error.ts';

/**
 * The bundle of a test's program, which starts much faster than its modules. If the test runner has
 * made no bundles, as in the mutation test, it is the program itself.
 */
export function bundled(program: URL): URL {
  const checkout = process.env['TEST_BUNDLES_OF'];
  if (checkout === undefined) return program;
  const path = relative(checkout, fileURLToPath(program));
  const bundle = join(checkout, 'dist/test-bundles', path.replace(/\.ts$/, '.js'));
  if (existsSync(bundle)) return pathToFileURL(bundle);
  throw new TestbedError('bad-input', `scripts/test-bundles.mjs does not list ${path}`);
}
