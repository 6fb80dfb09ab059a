/** The verdict and the layout of the page, in a real browser. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Locator } from 'playwright-core';
import {
  eventually,
  startProgram,
  takeFreePorts,
  temporaryFolder,
  type Program,
} from '@herald/testbed';
import { checkLayout, electing, recordStates, sceneOf } from '../test-support/page-scene.ts';

/** The lowest contrast of any text with its ground, as WCAG defines it. Nothing may be translucent. */
const lowestContrast = `(() => {
  const luminance = (colour) => colour.match(/[\\d.]+/g).slice(0, 3)
    .map((part) => part / 255).map((part) => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4)
    .reduce((sum, part, index) => sum + part * [0.2126, 0.7152, 0.0722][index], 0.05);
  const groundOf = (box) => {
    const { backgroundColor } = getComputedStyle(box);
    return backgroundColor === 'rgba(0, 0, 0, 0)' ? groundOf(box.parentElement) : backgroundColor;
  };
  return Math.min(...[...document.querySelectorAll('body *')].map((box) => {
    const { color, opacity } = getComputedStyle(box);
    const ratio = luminance(color) / luminance(groundOf(box));
    return opacity < 1 ? 0 : box.innerText ? Math.max(ratio, 1 / ratio) : Infinity;
  }));
})()`;

test('P9.8: the page shows hidden trouble, and states nothing false', async (t) => {
  const scene = await sceneOf(t);
  if (scene === undefined) return;
  const { etcd, node, order, page, row, start, url, verdict } = scene;
  const electors: Program[] = [];
  for (const id of ['a', 'b', 'c'])
    electors.push(await start('elector', id, ...electing('payments')));
  await page.clock.setFixedTime(new Date().getTime() + 400 * 86_400_000);
  await page.goto(url);
  await verdict.getByText('All is well.').waitFor();
  await row('payments', '.good')
    .getByText(/next: b/)
    .waitFor();
  await checkLayout(page, 'one');

  await t.test('a member that joins does not lengthen the last change', async () => {
    await page.getByText('4 of 4 members know').waitFor();
    const spread = await page.getByText(/^The update reached/).textContent();
    await start('node', 'Late');
    await page.getByText('5 of 5 members know').waitFor();
    assert.equal(await page.getByText(/^The update reached/).textContent(), spread);
  });

  await t.test('the search ignores case, and finds addresses', async () => {
    await page.getByRole('button', { name: 'Table' }).click();
    await checkLayout(page, 'table');
    await page.getByLabel('Find a member').fill('lATE');
    await page.getByText('1 member', { exact: true }).waitFor();
    await page.getByRole('row', { name: /^Late up .* the others/ }).waitFor();
    await page.getByLabel('Find a member').fill('127.0.0.1');
    await page.getByText('5 members', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Table' }).click();
    await page.getByLabel('Find a member').fill('nobody');
    await page.getByText('No member matches “nobody”.').waitFor();
    await page.getByLabel('Find a member').clear();
  });

  await t.test(
    'a new leader is never its own next, and only the history times the gaps',
    async () => {
      const ownNext = await recordStates(page, '/^(\\w)$[^]*next: \\1/m.test(text)');
      for (const next of ['c', 'a', 'b']) {
        await order('step-down', 'payments');
        await row('payments').getByText(`next: ${next}`).waitFor();
        await verdict.getByText('All is well.', { exact: true }).waitFor();
      }
      assert.deepEqual(await ownNext(), []);
      assert.doesNotMatch(await page.getByLabel('What happened').innerText(), /\d\sm?s\b/);
    },
  );

  await t.test('paused standbys', async () => {
    for (const id of ['b', 'c']) await order('pause', id);
    await row('payments', '.warn')
      .getByText(/next: none known/)
      .waitFor();
    await verdict.getByText(/nobody would take over.*herald resume/).waitFor();
    for (const id of ['b', 'c']) await order('resume', id);
    await verdict.getByText('All is well.').waitFor();
  });

  await t.test('a freeze of the node marks the page as old, and blames no leader', async () => {
    await page.setViewportSize({ width: 390, height: 400 });
    await page.getByLabel('What happened').scrollIntoViewIfNeeded();
    const contradictions = await recordStates(page, '/All is well[^]*No valid leader/.test(text)');
    node.pause();
    await row('payments').getByText('Unknown who leads').waitFor();
    const { y = -1 } = (await page.getByText(/page is out of date/).boundingBox()) ?? {};
    assert.ok(y >= 0, 'the banner stays in view');
    assert.equal(await page.getByText('All is well.', { exact: true }).count(), 0);
    assert.deepEqual(await contradictions(), []);
    await eventually('the title', async () => (await page.title()).startsWith('Out of date'));
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme });
      const contrast = await page.evaluate<number>(lowestContrast);
      assert.ok(contrast >= 4.5, `the contrast is ${contrast} in the ${colorScheme} scheme`);
    }
    await checkLayout(page, 'old');
    node.resume();
    await verdict.getByText('All is well.', { exact: true }).waitFor();
    await page.getByText(/This node was frozen/).waitFor();
    assert.equal(await page.getByText(/No renewal/).count(), 0);
  });

  await t.test('a job that fails, and is retired, with a wrong clock in the browser', async () => {
    const job = ['--election', 'report', '--schedule', '@yearly', '--', 'false'];
    const replicas = [await start('run', 'r1', ...job), await start('run', 'r2', ...job)];
    await row('report', '.good')
      .getByText(/next in/)
      .waitFor();
    await order('runs', 'report', '--now');
    await row('report', '.warn')
      .getByText(/^Job failed on r\d \(started .* ago\)/)
      .waitFor();
    for (const each of replicas) each.signal('SIGTERM');
    await verdict.getByText(/unless it was retired/).waitFor();
    await verdict.getByText(/^No problem was found/).waitFor();
    await row('report', '.warn').waitFor();
  });

  await t.test('an election that has never had a leader', async () => {
    await start('elector', 'd', '--election', 'mail', '--check-command', 'false');
    await row('mail', '.bad').getByText('Nobody leads').waitFor();
    await row('payments', '.good').waitFor();
  });

  await t.test('dead standbys', async () => {
    for (const each of electors.slice(1)) await each.kill();
    await row('payments', '.warn').waitFor();
    await verdict.getByText(/nobody would take over/).waitFor();
    await checkLayout(page, 'trouble');
  });

  await t.test('an expired leader is not "now" in the history', async () => {
    await page.getByRole('button', { name: 'payments' }).click();
    const now = page.getByLabel('History').getByText('now', { exact: true });
    await now.waitFor();
    etcd.pause();
    await page.getByText('The last update was').waitFor();
    assert.equal(await now.count(), 0);
    await etcd.resume();
  });
});

for (const count of [5, 1_000]) {
  test(`${count} elections are sorted, can be filtered, and fit the screen`, async (t) => {
    const scene = await sceneOf(t);
    if (scene === undefined) return;
    const { page, row, start, url, verdict } = scene;
    const long = 'payments_europe_west_1_primary'.padEnd(50, 'x');
    const names = [
      long,
      ...Array.from({ length: count - 1 }, (_, index) => `job-${count - 1 - index}`),
    ];
    const standby = 'standby'.padEnd(50, 'x');
    for (const id of ['a', standby])
      await start('elector', id, '--ttl', '30s', ...electing(...names));
    await page.goto(url);
    await verdict.getByText('All is well.').waitFor();
    const shown = await page.locator('.election .name').allTextContents();
    assert.deepEqual(shown.slice(0, 4), ['job-1', 'job-2', 'job-3', 'job-4']);
    const heading = (name: string): Locator => page.getByRole('heading', { name });
    const filter = page.getByLabel('Find an election');
    await filter.fill('EUROPE');
    await row('job-1').waitFor({ state: 'detached' });
    await heading(`History of ${long}`).waitFor();
    await heading(`Who knows the leader of ${long}`).waitFor();
    await filter.fill('standby');
    await row('job-1').waitFor();
    await filter.fill('nosuch');
    await page.getByText('No election matches.').waitFor();
    assert.equal(await heading('History').count(), 0);
    await page.goto(`${url}#election=nosuch`);
    await page.getByText('This node knows no election named “nosuch”.').waitFor();
    assert.equal(await heading('History').count(), 0);
    await filter.fill('EUROPE');
    await page.getByRole('button', { name: long }).click();
    await page.reload();
    await page.getByRole('heading', { name: `History of ${long}` }).waitFor();
    await row(long, '.good').waitFor();
    await checkLayout(page, String(count));
    const secondsLeft = async (): Promise<number> =>
      Number(/[\d.]+/.exec(await row(long).locator('.lease').innerText()));
    let before = Infinity;
    if (count > 5)
      await eventually(
        'a renewal to reach the page',
        async () => before < (before = await secondsLeft()),
      );
  });
}

test('the page works behind nginx, under a path of its own', async (t) => {
  const scene = await sceneOf(t);
  if (scene === undefined) return;
  const { page, programs, start, url, verdict } = scene;
  const [[port], { path }] = [await takeFreePorts(1), await temporaryFolder('herald-nginx')];
  const folders = ['client_body', 'fastcgi', 'proxy', 'scgi', 'uwsgi'].map(
    (name) => `${name}_temp_path ${name};`,
  );
  const server = `server { listen 127.0.0.1:${port}; location /herald/ { proxy_pass ${url}; } }`;
  const config = `daemon off; master_process off; pid pid; events {} http { access_log off; ${folders.join(' ')} ${server} }`;
  await writeFile(join(path, 'nginx.conf'), config);
  programs.push(startProgram(['nginx', '-e', 'stderr', '-p', path, '-c', 'nginx.conf']));
  await start('elector', 'a', ...electing('payments'));
  await eventually('nginx', (note) => page.goto(`http://127.0.0.1:${port}/herald/`).catch(note));
  await verdict.getByText(/nobody would take over/).waitFor();
  await start('elector', 'b', ...electing('payments'));
  await verdict.getByText('All is well.').waitFor();
  await page.getByLabel('History').getByText('now', { exact: true }).waitFor();
  await page.getByText('3 of 3 members know').waitFor();
});
