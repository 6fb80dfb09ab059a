/** The links in the documents. Their code is compiled and run by `published.slow.test.mjs`. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, it } from 'node:test';
import { slugOf } from '../site/pages.mjs';
import { pages } from './documents.mjs';

describe('links in the documents', () => {
  const anchorsIn = (page) => {
    const text = readFileSync(page, 'utf8').replaceAll(/^```.*?^```/gms, '');
    return [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) => slugOf(heading));
  };

  it('lead to files and headings that are there', () => {
    const links = pages.flatMap((page) =>
      [...readFileSync(page, 'utf8').matchAll(/\]\(([^)\s#:]*)(?:#([^)\s]+))?\)/g)].map(
        ([link, path, anchor]) => ({
          link,
          page,
          anchor,
          target: path ? join(dirname(page), path) : page,
        }),
      ),
    );
    assert.ok(links.length > 100);
    const broken = links.filter(
      ({ anchor, target }) =>
        !existsSync(target) || (anchor && !anchorsIn(target).includes(anchor)),
    );
    assert.deepEqual(
      broken.map(({ link, page }) => `${page}: ${link}`),
      [],
    );
  });
});
