#!/usr/bin/env node
// This file is committed instead of built, because npm links programs during the installation, before any build.

// The archive's Node 24 has this function. So do Bun and Deno, whichever version of Node they report.
if (RegExp.escape === undefined) {
  console.error(
    `herald: this is Node ${process.versions.node}, and Herald needs Node 26 or later. ` +
      'Install one, or use the archive of Herald, which has its own',
  );
  process.exit(1);
}
const { ended } = await import('../dist/main.js');
await ended;
