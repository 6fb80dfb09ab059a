/** Provides the systemd section of docs/DEPLOY.md, and the files that its commands name. */
import assert from 'node:assert/strict';
import { cp, mkdir, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { heraldVersion } from '@herald/program/embedding';
import { ownBuild } from '../earlier-build.ts';
import { newestRelease } from '../releases.ts';
import { runTool } from '../tools.ts';

interface Section {
  /** The first block of code that contains these words. */
  block(words: string): string;
  /** The first inline code that contains these words. */
  phrase(words: string): string;
}

const git = (...words: string[]): Promise<string> =>
  runTool('git', ['-C', ownBuild.folder, ...words]);

/** @param commit Default: the files of this clone. */
export function readSection(commit?: string): Promise<Section> {
  return sectionOf('docs/DEPLOY.md', 'systemd', commit);
}

/** The commands of docs/INSTALL.md that install the archive in the operator's folder. */
export async function readInstall(): Promise<string> {
  const block = (await sectionOf('docs/INSTALL.md', 'The archive')).block('ln -s');
  return `VERSION=${heraldVersion}\n${block.replaceAll('x64', process.arch)}`;
}

async function sectionOf(path: string, heading: string, commit?: string): Promise<Section> {
  const page = await (commit === undefined
    ? readFile(join(ownBuild.folder, path), 'utf8')
    : git('show', `${commit}:${path}`));
  const text = page.split(/^## /m).find((section) => section.startsWith(`${heading}\n`)) ?? '';
  const find = (pattern: RegExp, words: string): string => {
    const found = text.match(pattern)?.find((code) => code.includes(words));
    assert.ok(found, `${path} has no code with "${words}" in its section "${heading}"`);
    return found;
  };
  return {
    block: (words) => find(/(?<=^```\w+\n)[^`]+/gm, words),
    phrase: (words) => find(/(?<=\s`)[^`\n]+(?=`)/g, words),
  };
}

/**
 * Call this before the test enters its own network, which reaches no registry. The process there inherits the result.
 */
export async function buildArchive(): Promise<string> {
  const build = ['-C', ownBuild.folder, process.execPath, 'scripts/archive.mjs'];
  return (process.env['TEST_ARCHIVE'] ??= (await runTool('env', build)).trim());
}

/** Puts the archive into `home`, and the units of the last release into `home/earlier`. */
export async function writeOperatorFiles(home: string): Promise<void> {
  const archive = await buildArchive();
  await cp(archive, join(home, basename(archive)));
  const earlier = join(home, 'earlier');
  await mkdir(earlier);
  await git('archive', `--output=${earlier}/units.tar`, newestRelease.commit, 'deploy/systemd');
  await runTool('tar', ['-xf', `${earlier}/units.tar`, '-C', earlier]);
}
