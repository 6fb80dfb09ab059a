/** The lab's page in a real browser, under the content security policy that the node sends. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Locator, Route } from 'playwright-core';
import { createLogger } from '@herald/program/log';
import { eventually } from '@herald/testbed';
import { startLab } from '../lab.ts';
import { howToGetBrowser, launchBrowser } from '../test-support/browser.ts';
import { Controls } from './controls.ts';
import { LabPage } from './page.ts';

const timeout = 30_000;

describe('the page in a browser', { timeout: 12 * timeout }, () => {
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
      const ended = new RegExp(`${leading.id} .*(crashed|vanished|unknown)$`);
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
      assert.equal(await page.getByText(/members know/).count(), 0);
      assert.deepEqual(troubles, []);

      await lab.close();
      await page.getByText('No connection to lab').waitFor();
      await elections.getByText('Unknown who leads').waitFor();
      await page.getByLabel('Break something').getByText('No connection to the lab.').waitFor();
    } finally {
      await lab.close();
    }
  });

  it('tells that a lab is starting, has buttons that do one thing, and notices frozen nodes', async (t) => {
    await using browser = await launchBrowser();
    if (browser === undefined) {
      t.skip(`NOT RUN, since ${howToGetBrowser}`);
      return;
    }
    const served = new LabPage();
    const page = await browser.newPage();
    page.setDefaultTimeout(timeout);
    const verdict = page.getByLabel('Verdict');
    await using lab = await startLab({
      nodes: 6,
      nodesPerProcess: 3,
      electors: 2,
      insecure: true,
      startGuest: async (place) => {
        const guest = await served.start(place, createLogger({ name: 'test', level: 'fatal' }));
        await page.goto(served.url);
        await verdict.getByText('The lab is starting.').waitFor();
        return guest;
      },
    });
    assert.equal(await page.locator('.problem, .election.bad').count(), 0);
    served.announce('3. The leader is killed');
    await verdict.getByText('Step 3. The leader is killed').waitFor();
    served.enable(new Controls(lab));
    await page.goto(`${served.url}wrong`);
    await page.getByText('This page lacks the token').waitFor();
    await page.goto(served.url);
    await page.getByText('9 of 9 members know').waitFor();

    const id = lab.electors.leading?.id ?? '';
    const button = (name: string, disabled = false): Locator =>
      page.getByRole('button', { name, disabled });
    const said = page.getByLabel('Break something').getByRole('status');

    await t.test('a second Enter does not undo the first, and is told why', async () => {
      const place = await button(`Stop ${id}`).boundingBox();
      await button(`Stop ${id}`).press('Enter');
      await button(`Continue ${id}`).waitFor();
      await page.keyboard.press('Enter');
      await said.getByText(`${id} is stopped`, { exact: true }).waitFor();
      await verdict.getByText(`${id} at`).waitFor();
      assert.deepEqual(await button(`Stop ${id}`, true).boundingBox(), place);
      assert.equal(
        await button('Step down worker-1', true).getAttribute('title'),
        'worker-1 (3 nodes) does not lead',
      );
      assert.equal(await page.getByText(/^[1-7] of 9 members know/).count(), 0);
      await button(`Continue ${id}`).click();
      await verdict.getByText('All is well.', { exact: true }).waitFor();
    });

    await t.test('a phone has room for a finger', async () => {
      await page.setViewportSize({ width: 390, height: 800 });
      const kill = await button(`Kill ${id}`).boundingBox();
      const stop = await button(`Stop ${id}`).boundingBox();
      assert.ok(kill && stop);
      assert.ok(Math.min(kill.width, kill.height) >= 44, `${kill.width} by ${kill.height} px`);
      assert.ok(stop.x - kill.x - kill.width >= 7.9);
    });

    await t.test('P9.8: the count has an age, and frozen nodes end the good news', async () => {
      await verdict.getByText(/^All members last answered/).waitFor();
      await page.getByText(/^Asked \d+\ss ago/).waitFor();
      await button('Stop worker-1').click();
      // The others take ten seconds longer to declare these nodes unreachable.
      await verdict.getByText(/could not be counted in time/).waitFor();
      assert.equal(await page.getByText('9 of 9 members know').count(), 0);
      await button('Continue worker-1').click();
      await verdict.getByText('All is well.', { exact: true }).waitFor();
      await page.getByText('9 of 9 members know').waitFor();
    });

    for (const name of ['worker-1', 'worker-2']) await button(`Kill ${name}`).click();
    await page.getByText('3 of 9 members know').waitFor();
    await button('Start worker-2').click();
    await page.getByText('6 of 9 members know').waitFor();
  });

  it("shows the README's first failover as a success", async (t) => {
    await using browser = await launchBrowser();
    if (browser === undefined) {
      t.skip(`NOT RUN, since ${howToGetBrowser}`);
      return;
    }
    const served = new LabPage();
    await using lab = await startLab({
      nodes: 25,
      nodesPerProcess: 13,
      insecure: true,
      lastWill: true,
      startGuest: (place) => served.start(place, createLogger({ name: 'test', level: 'fatal' })),
    });
    served.enable(new Controls(lab));
    const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    page.setDefaultTimeout(timeout);
    await page.goto(served.url);
    const verdict = page.getByLabel('Verdict');
    await verdict.getByText('All is well.').waitFor();
    await page.getByText('29 of 29 members know').waitFor();
    const topOf = async (label: string): Promise<number> =>
      (await page.getByLabel(label, { exact: true }).boundingBox())?.y ?? NaN;

    await t.test(
      'P9.8: the members are counted again and again while the page is open',
      async () => {
        const counts = await page.evaluateHandle(`(() => {
        const counts = new Set();
        new EventSource('v1/overview').addEventListener('verdict', ({ data }) => counts.add(JSON.parse(data).countedAtMs));
        return counts;
      })()`);
        const countOf = () => counts.evaluate((seen) => (seen as Set<number>).size);
        await eventually('three more counts', async () => (await countOf()) > 3, {
          timeoutMs: timeout,
        });
      },
    );

    await t.test('the first screen has the history, and no riddle', async () => {
      assert.ok((await topOf('History')) < 400);
      assert.match(await page.locator('header').innerText(), /served by the member “lab”/);
      assert.doesNotMatch(await verdict.innerText(), /certificate/);
    });

    await t.test('the time of the spread is labelled as an upper bound', async () => {
      await page
        .getByText(/^The update reached half within .*, all within .*Upper bounds/)
        .waitFor();
    });

    await t.test('after Kill, the election is well, and the remedy is one click away', async () => {
      const id = lab.electors.leading?.id ?? '';
      await page.getByRole('button', { name: `Kill ${id}` }).click();
      await verdict.getByText('demo has a leader, but 1 member is down or cut off.').waitFor();
      await page.locator('.election.good').waitFor();
      assert.doesNotMatch(await verdict.innerText(), /herald doctor/);
      await verdict
        .getByRole('listitem')
        .filter({ hasText: `${id} at` })
        .getByText('What to do')
        .click();
      assert.match(await verdict.innerText(), /herald doctor/);
    });

    await t.test('a phone shows the verdict before the buttons', async () => {
      await page.setViewportSize({ width: 390, height: 800 });
      assert.ok((await topOf('Elections')) < (await topOf('Break something')));
      assert.ok((await topOf('Break something')) < (await topOf('History')));
    });
  });
});
