/**
 * Bundles the programs that tests start often, because Node takes longer to find and link their modules than most tests
 * run. A test gets the bundle from the testbed's `bundled`.
 */
import { dirname, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { rolldown } from 'rolldown';
import { protoFiles } from './built-in.mjs';
import { failIfUnresolved, neverRequired, pure } from './bundle.mjs';

const PROGRAMS = [
  'integration-tests/src/deploy/proxies/replica',
  'integration-tests/src/test-support/programs/client',
  'integration-tests/src/test-support/programs/elector',
  'integration-tests/src/test-support/programs/node',
  'integration-tests/src/wiring/at-rest-program',
  'packages/program/src/test-support/sample-process',
  'services/elector/src/index',
  'services/elector/src/memory/index',
  'services/elector/src/test-support/leading-program',
  'services/elector/src/test-support/signalled-program',
];

/** Lets each module find the files beside its original. */
const originalPlaces = {
  name: 'original places',
  transform: {
    filter: { code: /import\.meta\.url|__dirname/, id: /^\// },
    handler: (code, id) =>
      code
        .replaceAll('import.meta.url', () => JSON.stringify(pathToFileURL(id)))
        .replace(/\b__dirname\b/g, () => JSON.stringify(dirname(id))),
  },
};

export async function bundleTestPrograms(folder) {
  const bundle = await rolldown({
    input: Object.fromEntries(PROGRAMS.map((name) => [name, resolve(`${name}.ts`)])),
    platform: 'node',
    onLog: failIfUnresolved,
    external: neverRequired,
    treeshake: { moduleSideEffects: (id) => !pure.test(id) },
    plugins: [protoFiles, originalPlaces],
  });
  await bundle.write({ dir: folder, comments: false, keepNames: true });
}
