/** Builds and compresses the files that a node serves. `vite` alone shows the page with a simulated fleet. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';

import { defineConfig } from 'vite';

import { serveMadeUpFleet } from './src/test-support/serve-made-up-fleet.ts';

const outDir = join(import.meta.dirname, '../generated/page');

export default defineConfig({
  root: import.meta.dirname,
  // Relative URLs also work behind a proxy that adds a path prefix.
  base: './',
  logLevel: 'warn',
  build: {
    outDir,
    emptyOutDir: true,
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    // The page ships with the licences of the libraries that it bundles.
    license: { fileName: 'licenses.md' },
  },
  plugins: [
    {
      name: 'made-up-fleet',
      configureServer: ({ middlewares }) => {
        middlewares.use(serveMadeUpFleet(Number(process.env.MEMBERS ?? 500)));
      },
    },
    {
      name: 'compress',
      apply: 'build',
      closeBundle() {
        for (const name of readdirSync(outDir, { recursive: true })) {
          if (!/\.(html|js|css)$/.test(name)) continue;
          const path = join(outDir, name);
          const content = readFileSync(path);
          writeFileSync(`${path}.br`, brotliCompressSync(content));
          writeFileSync(`${path}.gz`, gzipSync(content, { level: 9 }));
        }
      },
    },
  ],
});
