/** The page of a real node in a real browser, with real electors. `PAGE_PICTURES=FOLDER` also saves screenshots. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { runHerald, startEtcd, startHerald, takeFreePorts, type Program } from '@herald/testbed';
import { howToGetBrowser, launchBrowser } from './browser.ts';

const timeout = 60_000;

/** A node with a page, and a browser. Undefined if there is no browser. */
export async function sceneOf(t: TestContext) {
  const browser = await launchBrowser();
  if (browser === undefined) {
    t.skip(`NOT RUN, since ${howToGetBrowser}`);
    return undefined;
  }
  const etcd = await startEtcd();
  const [port, httpPort] = await takeFreePorts(2);
  const env = { HERALD_INSECURE: 'true', HERALD_ETCD: etcd.endpoint };
  const seed = ['--join', `127.0.0.1:${port}`];
  const programs: Program[] = [];
  t.after(async () => {
    await browser.close();
    for (const each of programs) await each.kill();
    await etcd[Symbol.asyncDispose]();
  });
  const start = async (command: string, id: string, ...words: string[]): Promise<Program> => {
    const place =
      id === 'web' ? ['--listen', `127.0.0.1:${port}`] : ['--listen', '127.0.0.1:0', ...seed];
    const program = startHerald(
      [command, '--id', id, '--log-level', 'info', ...place, ...words],
      env,
    );
    programs.push(program);
    await program.logged(command === 'node' ? 'node ready' : 'elector ready');
    return program;
  };
  const herald = (...words: string[]) => runHerald([...words, ...seed], env);
  const order = async (...words: string[]): Promise<void> => {
    const { exit, stderr } = await herald(...words);
    assert.equal(exit, 0, stderr);
  };
  const node = await start('node', 'web', '--http-listen', `127.0.0.1:${httpPort}`);
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  page.setDefaultTimeout(timeout);
  const verdict = page.getByLabel('Verdict');
  const row = (election: string, tone = ''): Locator =>
    page.locator(`.election${tone}`).filter({ has: page.getByText(election, { exact: true }) });
  return {
    etcd,
    herald,
    node,
    order,
    page,
    programs,
    row,
    start,
    url: `http://127.0.0.1:${httpPort}/`,
    verdict,
  };
}

/** At each width, nothing may stick out of its box, the page or its column. */
export async function checkLayout(page: Page, name: string): Promise<void> {
  for (const width of [390, 920, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    const overflowing = await page.evaluate(`
      [...document.querySelectorAll('html, section, .timeline, .election, .election > *, .table, .tools')]
        .filter((box) => box.scrollWidth > box.clientWidth + 1 || (box.matches('section') && box.scrollHeight > box.clientHeight + 1))
        .map((box) => box.tagName + '.' + box.className)`);
    const folder = process.env['PAGE_PICTURES'];
    if (folder)
      await page.screenshot({ path: join(folder, `${name}-${width}.png`), fullPage: true });
    assert.deepEqual(overflowing, [], `${name} at ${width} px`);
  }
}

/** From now on, keeps each state of the page in which `condition` holds. The function returns their texts. */
export async function recordStates(
  page: Page,
  condition: string,
  selector = '.top',
): Promise<() => Promise<unknown>> {
  const seen = await page.evaluateHandle(`(() => {
    const seen = new Set();
    new MutationObserver(() => {
      const text = document.querySelector('${selector}')?.innerText ?? '';
      if (${condition}) seen.add(text);
    }).observe(document.body, { subtree: true, childList: true, characterData: true });
    return seen;
  })()`);
  return () => seen.evaluate((texts) => [...(texts as Set<string>)]);
}

export const electing = (...names: string[]): string[] => [
  '--check',
  'off',
  ...names.flatMap((name) => ['--election', name]),
];
