/** The lab's page in a real browser, under the content security policy that the node sends. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Route } from 'playwright-core';
import { createLogger } from '@herald/program/log';
import { startLab } from '../lab.ts';
import { howToGetBrowser, launchBrowser } from '../test-support/browser.ts';
import { Controls } from './controls.ts';
import { LabPage } from './page.ts';

const timeout = 30_000;

describe('the page in a browser', { timeout: 8 * timeout }, () => {
  it('shows a standby, the next leader after a kill, the history, an outage of etcd, and a lost connection', async (t) => {
    await using browser = await launchBrowser();
    if (browser === undefined) {
      t.skip(`NOT RUN, since ${howToGetBrowser}`);
      return;
    }
    const served = new LabPage();
    const lab = await startLab({
      nodes: 4,
      nodesPerProcess: 2,
      electors: 2,
      ttlSeconds: 1,
      insecure: true,
      startGuest: (place) => served.start(place, createLogger({ name: 'test', level: 'fatal' })),
    });
    try {
      served.enable(new Controls(lab));
      const page = await browser.newPage({ timezoneId: 'Asia/Kolkata' });
      page.setDefaultTimeout(timeout);
      const troubles: string[] = [];
      page.on('pageerror', ({ message }) => troubles.push(message));
      page.on('console', (message) => {
        if (message.type() === 'error') troubles.push(message.text());
      });
      const heldStream = new Promise<Route>((resolve) => {
        void page.route('**/v1/overview', resolve, { times: 1 });
      });
      await page.goto(served.url);
      await page.getByText('connecting').waitFor();
      assert.equal(await page.getByText(/no election|Nothing since/).count(), 0);
      await (await heldStream).continue();

      const elections = page.getByLabel('Elections');
      const { leading } = lab.electors;
      assert.ok(leading, 'somebody leads');
      await elections.getByText(leading.id).waitFor();
      assert.ok(!page.url().includes('token'), 'the token is not left in the address bar');
      // All four nodes, both electors, and the page's own member.
      await page.getByText('7 of 7 members know epoch').waitFor();

      const next = lab.electors.all.find((elector) => elector !== leading);
      assert.ok(next);
      await page.getByRole('button', { name: 'Table' }).click();
      await page.getByRole('row', { name: `${next.id} up standby` }).waitFor();
      await page.getByRole('button', { name: `Kill ${leading.id}` }).click();
      await elections.getByText(next.id).waitFor();
      await page.getByText('6 of 7 members know epoch').waitFor();
      await page.getByText(`unreachable: ${leading.id}`).waitFor();

      await page.getByRole('row', { name: `${leading.id} unreachable` }).waitFor();

      const history = page.getByLabel('History');
      await history.getByRole('row', { name: new RegExp(`${next.id} .* now`) }).waitFor();
      // A leader that is killed in its first moments has recorded nothing.
      const ended = new RegExp(`${leading.id} .*(vanished|unknown)$`);
      await history.getByRole('row', { name: ended }).waitFor();
      const search = page.getByLabel('Find a member');
      const [above, below] = [await history.boundingBox(), await search.boundingBox()];
      assert.ok(above && below && above.y < below.y, 'a small cluster has its history first');

      const time = page.getByLabel('What happened').locator('time').last();
      const [iso, shown] = [await time.getAttribute('datetime'), await time.textContent()];
      assert.equal(shown?.slice(-8), iso?.slice(11, 19), 'events are in UTC, like the history');

      const summary = 'step-down by alice: <b>now</b>\u202e';
      const leaderships = Array.from({ length: 12 }, (_, index) => ({
        lineage: 0,
        epoch: String(index + 1),
        end: { summary: index === 11 ? summary : 'vanished', latestMs: 1 },
      }));
      await page.route('**/history', (route) => {
        const election = route.request().url().split('/').at(-2);
        return route.fulfill({ json: { election, leaderships } });
      });
      // K6: a reason stays text.
      await history.getByText('step-down by alice: <b>now</b>\\u202e').waitFor();

      assert.equal(await history.getByRole('row').count(), 4, 'a long history is folded');

      await page.setViewportSize({ width: 360, height: 740 });
      const { width = 0 } = (await search.boundingBox()) ?? {};
      assert.ok(width >= 170, `on a phone the search box is ${width} px wide`);
      assert.equal(await history.getByRole('row').count(), 3, 'a phone shows the last leaderships');
      await history.getByRole('button', { name: 'Show all 12 leaderships' }).click();
      await history.getByRole('row').nth(11).waitFor();
      await page.unroute('**/history');

      for (const member of lab.etcd.members) await member.stop('SIGKILL');
      const alert = page.getByLabel('Verdict');
      await alert.getByText(/^nobody leads/).waitFor();
      await alert
        .getByText(new RegExp(`^${next.id}: .*etcd`))
        .first()
        .waitFor();
      await history.getByText(/^May be out of date/).waitFor();
      assert.equal(await history.getByText('now', { exact: true }).count(), 0);
      assert.equal(await page.getByText(/members know|This node has seen/).count(), 0);
      assert.deepEqual(troubles, []);

      await lab.close();
      await page.getByText('No connection to lab').waitFor();
      await elections.getByText('Unknown who leads').waitFor();
      await page.getByLabel('Break something').getByText('No connection to the lab.').waitFor();
    } finally {
      await lab.close();
    }
  });

  it('has buttons that stay in place, keep the focus, and report truly', async (t) => {
    await using browser = await launchBrowser();
    if (browser === undefined) {
      t.skip(`NOT RUN, since ${howToGetBrowser}`);
      return;
    }
    const served = new LabPage();
    await using lab = await startLab({
      nodes: 6,
      nodesPerProcess: 3,
      electors: 2,
      insecure: true,
      startGuest: (place) => served.start(place, createLogger({ name: 'test', level: 'fatal' })),
    });
    const controls = new Controls(lab);
    served.enable(controls);
    const page = await browser.newPage();
    page.setDefaultTimeout(timeout);
    await page.goto(`${served.url}wrong`);
    await page.getByText('This page lacks the token').waitFor();
    await page.goto(served.url);
    await page.getByText('9 of 9 members know').waitFor();

    const id = lab.electors.leading?.id ?? '';
    const button = (label: string) => page.getByRole('button', { name: label, disabled: false });
    const place = await button(`Stop ${id}`).boundingBox();
    await button(`Stop ${id}`).dblclick({ delay: 100 });
    await page.getByLabel('Verdict').getByText(`${id} at`).waitFor();
    assert.deepEqual(await button(`Continue ${id}`).boundingBox(), place);
    assert.equal(await page.locator(':focus').getAttribute('aria-label'), `Continue ${id}`);
    assert.equal(await page.getByText(/^[1-7] of 9 members know/).count(), 0);
    await assert.rejects(controls.act('heal', id), { message: `${id} is stopped` });
    await button(`Continue ${id}`).click();
    await page.getByText('All is well.').waitFor();

    for (const name of ['worker-1', 'worker-2']) await button(`Kill ${name}`).click();
    await page.getByText('3 of 9 members know').waitFor();
    await button('Start worker-2').click();
    await page.getByText('6 of 9 members know').waitFor();
  });
});
