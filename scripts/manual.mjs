/** The manual inside a published package, so that the links of its README work without the repository or a site. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { forContributors } from '../site/pages.mjs';

const FOLDER = 'manual';

/** The path of a link to another file. An address with a scheme does not match. */
const linkedPath = /(?<=\]\()[^)\s#:]+(?=[#)])/g;
/** Comments hold the setup of tests, and the screenshots are larger than all other pages together. */
const leftOut = /^(<!--.*?-->|<picture>.*?<\/picture>)\n+/gms;

/**
 * Copies every file that a README's links lead to, directly or through other pages, to `manual/` of a package. The
 * files keep their paths from the repository, so their own links stay as they are. Pages for contributors are left out.
 *
 * @param source the README's folder in the repository
 * @param folder the package
 * @returns the README, with links to the copies
 */
export function withManual(readme, source, folder) {
  const linkedFrom = (page, from) => (page.match(linkedPath) ?? []).map((path) => join(from, path));
  const files = new Set(linkedFrom(readme, source));
  // Iterating over a set also visits the entries that are added meanwhile.
  for (const file of files) {
    const copy = join(folder, FOLDER, file);
    mkdirSync(dirname(copy), { recursive: true });
    if (file.endsWith('.md')) {
      const page = forUsers(readFileSync(file, 'utf8'), dirname(file));
      writeFileSync(copy, page);
      for (const next of linkedFrom(page, dirname(file))) files.add(next);
    } else cpSync(file, copy);
  }
  return readme.replaceAll(linkedPath, (path) => join(FOLDER, source, path));
}

/** A page of the folder `from`, in which each link to a page for contributors is reduced to its text. */
function forUsers(page, from) {
  return page
    .replaceAll(leftOut, '')
    .replaceAll(/\[([^\]]+)\]\(([^)\s#:]+)[^)]*\)/g, (link, text, path) =>
      forContributors.includes(join(from, path)) ? text : link,
    );
}
