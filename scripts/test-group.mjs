/** Runs a group of test files in this process. `test.mjs` writes the files that call it. */
import { dirname } from 'node:path';
import { after, describe } from 'node:test';
import { pathToFileURL } from 'node:url';

/** From the end of the last test to the end of the process. */
const EXIT_MS = 60_000;

/** @param files what is run, by the path of its source */
export function testGroup(files) {
  const folders = [...new Set(Object.keys(files).map(dirname))];
  const name = folders.length === 1 ? folders[0] : `${folders[0]} and others`;
  describe(name, () => {
    // A suite for each file keeps its hooks to itself.
    for (const [source, path] of Object.entries(files)) {
      describe(source, () => import(pathToFileURL(path).href));
    }
    after(() => {
      setTimeout(() => {
        const open = [...new Set(process.getActiveResourcesInfo())].join(', ');
        console.error(`the tests of ${folders.join(', ')} have ended, but left open: ${open}`);
        process.exit(1);
      }, EXIT_MS).unref();
    });
  });
}
