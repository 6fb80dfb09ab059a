#!/usr/bin/env node
// This file is committed instead of built, because npm links programs during the installation, before any build.
import * as util from 'node:util';

// The commands cannot be loaded without this function. Bun and Deno have it, whichever version of Node they report.
if (util.styleText === undefined) {
  console.error(
    `herald: this is Node ${process.versions.node}, and Herald needs Node 20.19 or later. ` +
      'Install one, or use the archive of Herald, which has its own',
  );
  process.exit(1);
}
const { ended } = await import('../dist/main.js');
await ended;
