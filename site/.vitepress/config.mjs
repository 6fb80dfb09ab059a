/** A page loads nothing from other hosts: no fonts, scripts or search service. */
import { existsSync } from 'node:fs';
import { defineConfig } from 'vitepress';
import { sections, slugOf, urlOf } from '../pages.mjs';

const isThere = (source) => existsSync(source.split('#')[0]);

export default defineConfig({
  title: 'Herald',
  description: 'Leader election on etcd, with leader discovery by gossip.',
  srcDir: 'generated/pages',
  outDir: 'dist',
  cacheDir: 'generated/cache',
  cleanUrls: false,
  markdown: { anchor: { slugify: slugOf } },
  themeConfig: {
    search: { provider: 'local' },
    outline: [2, 3],
    sidebar: Object.entries(sections).map(([text, pages]) => ({
      text,
      items: Object.entries(pages)
        .filter(([, source]) => isThere(source))
        .map(([title, source]) => ({ text: title, link: urlOf(source) })),
    })),
  },
});
