/** A section on Kubernetes of docs/DEPLOY.md, whose commands the tests run as they stand. */
import assert from 'node:assert/strict';
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ownBuild } from '../earlier-build.ts';
import { succeed } from './cluster.ts';

const path = 'docs/DEPLOY.md';

export class Page {
  /** The folder `deploy` of the same commit. */
  readonly deployFolder: string;
  readonly #blocks: readonly string[];

  private constructor(root: string, text: string, heading: string) {
    this.deployFolder = join(root, 'deploy');
    const [section = ''] = new RegExp(`^## ${heading}\\n.*?^## `, 'ms').exec(text) ?? [];
    this.#blocks = Array.from(section.matchAll(/^```\w+\n(.*?)^```$/gms), ([, code = '']) => code);
  }

  static async read(heading = 'Kubernetes', root = ownBuild.folder): Promise<Page> {
    return new Page(root, await readFile(join(root, path), 'utf8'), heading);
  }

  /** @param root The folder to create for the commit's files. */
  static async ofCommit(commit: string, root: string): Promise<Page> {
    await mkdir(root);
    const archive = join(root, 'sources.tar');
    await succeed(['git', 'archive', '--output', archive, commit, path, 'deploy'], {
      cwd: ownBuild.folder,
    });
    await succeed(['tar', '-xf', archive], { cwd: root });
    return Page.read('Kubernetes', root);
  }

  /** The first block of code with these words. */
  block(words: string): string {
    const found = this.#blocks.find((block) => block.includes(words));
    assert.ok(found !== undefined, `${path} has no block with "${words}" in this section`);
    return found;
  }
}
