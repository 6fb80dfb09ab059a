/** Runs the test files of one folder in this process. `test.mjs` writes the files that call it. */
import { after, describe } from 'node:test';
import { pathToFileURL } from 'node:url';

/** From the end of the last test to the end of the process. */
const EXIT_MS = 60_000;

/** @param files what is run, by the name that is shown */
export function testFolder(folder, files) {
  describe(folder, () => {
    // A suite for each file keeps its hooks to itself.
    for (const [name, path] of Object.entries(files)) {
      describe(name, () => import(pathToFileURL(path).href));
    }
    after(() => {
      setTimeout(() => {
        const open = [...new Set(process.getActiveResourcesInfo())].join(', ');
        console.error(`the tests of ${folder} have ended, but left open: ${open}`);
        process.exit(1);
      }, EXIT_MS).unref();
    });
  });
}
