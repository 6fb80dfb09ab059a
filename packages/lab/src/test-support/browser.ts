/** A real browser, if this machine has one. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium, type Browser } from 'playwright-core';

const names = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];

/** Resolves with undefined if no browser is installed. See `howToGetBrowser`. */
export async function launchBrowser(): Promise<Browser | undefined> {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const paths = folders.flatMap((folder) => names.map((name) => join(folder, name)));
  const executablePath = paths.find((path) => existsSync(path));
  if (executablePath === undefined) return undefined;
  // The sandbox needs privileges that containers lack, and the browser opens only our own page.
  return chromium.launch({ executablePath, args: ['--no-sandbox'] });
}

export const howToGetBrowser = `none of ${names.join(', ')} is installed (apt-get install chromium)`;
