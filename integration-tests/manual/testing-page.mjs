/**
 * Follows a section of docs/TESTING.md or CONTRIBUTING.md as a reader does. A block `js save NAME` is saved, a linked
 * file of examples/testing is copied, and each `$` line of a block `console` is run once. The lines below it must
 * appear in its output, in their order. Durations may differ, and `…` ends a line early.
 */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { runProgram } from '@herald/testbed';
import { assembled, project, scratch } from '../packaging/installing.mjs';

const sections = ['docs/TESTING.md', 'CONTRIBUTING.md'].flatMap((page) =>
  readFileSync(page, 'utf8').split(/^## /m),
);

/** With NODE_TEST_CONTEXT, `node --test` would take itself for a worker, and run nothing. */
export const readerEnvironment = {
  ...process.env,
  NODE_TEST_CONTEXT: undefined,
  npm_config_audit: 'false',
  npm_config_prefer_offline: 'true',
};

/** A project that has installed the tarball of the package that `npm test` has assembled. */
export async function readerProject() {
  const words = ['npm', 'pack', assembled, '--loglevel=error'];
  const { stdout } = await runProgram(words, { cwd: scratch });
  return project('reader', join(scratch, stdout));
}

/** Resolves with the output of the section's last command. */
export async function followSection(heading, cwd, variables) {
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  for (const [, name, code] of section.matchAll(/^```js save (\S+)\n(.*?)^```$/gms)) {
    writeFileSync(join(cwd, name), code);
  }
  for (const [, path, name] of section.matchAll(/\]\(\.\.\/(examples\/testing\/(\S+?))\)/g)) {
    cpSync(path, join(cwd, name));
  }
  let output;
  for (const [, command, shown] of section.matchAll(/^\$ (.*)\n((?:[^$`].*\n)*)/gm)) {
    const env = { ...readerEnvironment, ...variables };
    const { exit, stdout } = await runProgram(['sh', '-c', `${command} 2>&1`], { cwd, env });
    output = stripVTControlCharacters(stdout);
    assert.equal(exit, 0, `${command}\n${output}`);
    assertShows(output, shown);
  }
  return output ?? assert.fail(`the section "${heading}" has no command`);
}

function assertShows(output, shown) {
  let position = 0;
  for (const line of shown.split('\n')) {
    position = output.indexOf(line.replace(/\(\d+ms\)$|…$/, ''), position);
    assert.notEqual(position, -1, `"${line}" is missing from:\n${output}`);
  }
}
