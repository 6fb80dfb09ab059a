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
  'integration-tests/dist/deploy/proxies/replica',
  'integration-tests/dist/test-support/programs/client',
  'integration-tests/dist/test-support/programs/elector',
  'integration-tests/dist/test-support/programs/node',
  'integration-tests/dist/wiring/at-rest-program',
  'packages/program/dist/test-support/sample-process',
  'services/elector/dist/index',
  'services/elector/dist/memory/index',
  'services/elector/dist/test-support/leading-program',
  'services/elector/dist/test-support/signalled-program',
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
    input: Object.fromEntries(PROGRAMS.map((name) => [name, resolve(`${name}.js`)])),
    platform: 'node',
    onLog: failIfUnresolved,
    external: neverRequired,
    treeshake: { moduleSideEffects: (id) => !pure.test(id) },
    plugins: [protoFiles, originalPlaces],
  });
  await bundle.write({ dir: folder, comments: false, keepNames: true });
}
