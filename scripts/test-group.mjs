/** Runs a group of test files in this process. `test.mjs` writes the files that call it. */
import { dirname } from 'node:path';
import { after, describe } from 'node:test';
import { pathToFileURL } from 'node:url';

/** The time limit from the end of the last test to the exit of the process. */
const EXIT_MS = 60_000;

/** Ends a file that hangs. Each test has its own deadlines. */
const FILE_MS = 15 * 60_000;

export function testGroup(files) {
  const folders = [...new Set(files.map(dirname))];
  const name = folders.length === 1 ? folders[0] : `${folders[0]} and others`;
  describe(name, () => {
    // A suite for each file keeps its hooks to itself.
    for (const path of files) {
      describe(path, { timeout: FILE_MS }, () => import(pathToFileURL(path).href));
    }
    after(() => {
      setTimeout(() => {
        const open = [...new Set(process.getActiveResourcesInfo())].join(', ');
        console.error(`the tests of ${folders.join(', ')} have ended, but left open: ${open}`);
        // That list also has idle pipes, and lacks handles that are not Node's own.
        const { libuv } = process.report.getReport();
        console.error(libuv.filter((handle) => handle.is_active && handle.is_referenced));
        process.exit(1);
      }, EXIT_MS).unref();
    });
  });
}
