/**
 * `npm run docs` builds the documentation into `site/dist`. `npm run docs -- --serve` also shows it
 * on this machine. The site's build tools are installed in this folder, so that the rest of the
 * repository does not depend on them.
 */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const pages = 'site/generated/pages';

const options = ['--ignore-scripts', '--include=dev', '--loglevel=error'];
execFileSync('npm', ['install', '--prefix', 'site', ...options], { stdio: 'inherit' });
// These need what was just installed.
const { stage } = await import('./stage.mjs');
const { build, serve } = await import('vitepress');

rmSync(pages, { recursive: true, force: true });
stage(pages);
await build('site');
if (process.argv.includes('--serve')) await serve({ root: 'site' });
else console.log('site/dist is ready; npm run docs -- --serve shows it');
