/** The manual's scripts for a deployment with a canary, as they are printed. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ownBuild } from '../earlier-build.ts';

type PageName = 'RUN' | 'ROLLOUT';

/** The first block of shell code with these words, which may be among the marks of its first line. */
export async function printed(page: PageName, words: string): Promise<string> {
  const text = await readFile(join(ownBuild.folder, `docs/${page}.md`), 'utf8');
  const blocks = [...text.matchAll(/^```sh\b.*?\n(.*?)^```$/gms)];
  const [, code] = blocks.find(([whole]) => whole.includes(words)) ?? [];
  assert.ok(code !== undefined, `docs/${page}.md has no block with "${words}"`);
  return code;
}

export async function saveScripts(
  folder: string,
  page: PageName,
  ...names: readonly string[]
): Promise<void> {
  for (const name of names)
    await writeFile(join(folder, name), await printed(page, `file ${name}`));
}
