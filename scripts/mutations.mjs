/**
 * The edits of `npm run mutate`. Each source folder lists its own in a file `mutations.mjs`:
 *
 *   { file: 'lease.ts', tests: ['./lease'], edits: [[rule, name, text, replacement]] }
 *
 * An edit breaks one numbered rule, and its text occurs exactly once in the file. A fifth entry says why an
 * edit that survives breaks no promise. `tests` are fast test files without their ending, in the order in which they
 * are run. A path that does not begin with a dot starts at the root of the repository. `isProgram: true` marks a file
 * that runs when it is imported.
 *
 * The edits are written out, because a tool that makes them mechanically makes thousands, which take hours.
 */
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { sourceFiles } from './test-files.mjs';

const listFiles = sourceFiles().filter((path) => /\/src\/(.+\/)?mutations\.mjs$/.test(path));

export const mutations = (await Promise.all(listFiles.map(readList))).flat();

async function readList(path) {
  const folder = dirname(path);
  const { lists } = await import(resolve(path));
  const testPath = (name) => `${name.startsWith('.') ? join(folder, name) : name}.test.ts`;
  return lists.flatMap(({ edits, file, isProgram, tests }) => {
    const paths = { file: join(folder, file), tests: tests.map(testPath) };
    return edits.map(([rule, name, from, to, harmless]) => ({
      rule,
      name,
      from,
      to,
      harmless,
      isProgram,
      ...paths,
    }));
  });
}

/** @returns the source of the file with the edit */
export function mutate({ rule, name, file, from, to }) {
  const parts = readFileSync(file, 'utf8').split(from);
  if (parts.length === 2) return parts.join(to);
  throw new Error(
    `the text of the edit "${rule} ${name}" occurs ${parts.length - 1} times in ${file}, and must occur once: ` +
      `adapt it in ${dirname(file)}/mutations.mjs`,
  );
}
