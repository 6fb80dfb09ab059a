/** The site is built from the documents, leads to all that it lists, and needs no other host. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { sections, urlOf } from '../../site/pages.mjs';

const out = 'site/dist';

describe('npm run docs', () => {
  // The build itself fails if a page links to a missing one.
  before(() => promisify(execFile)(process.execPath, ['site/build.mjs']));

  it('makes every page that is listed', () => {
    const links = Object.values(sections).flatMap((pages) => Object.values(pages));
    const made = links.filter((link) => existsSync(link.split('#')[0]));
    for (const link of made) {
      const [url] = urlOf(link).split('#');
      const file = url.endsWith('/') ? `${url}index.html` : `${url}.html`;
      assert.ok(existsSync(join(out, file)), `${link} is not at ${file}`);
    }
  });

  it('loads nothing from other hosts', () => {
    const foreign =
      /<(?:script|link|img|iframe)[^>]+(?:src|href)="(?:https?:)?\/\/|url\(["']?https?:/;
    for (const name of readdirSync(out, { recursive: true })) {
      if (!/\.(html|css)$/.test(name)) continue;
      assert.doesNotMatch(readFileSync(join(out, name), 'utf8'), foreign, name);
    }
  });
});
