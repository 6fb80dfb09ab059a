/** What the page tells an operator about changes of leader, in a real browser. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '@herald/testbed';
import { checkLayout, electing, recordStates, sceneOf } from '../test-support/page-scene.ts';

test('a step-down is never shown as a failure', async (t) => {
  const scene = await sceneOf(t);
  if (scene === undefined) return;
  const { order, page, row, start, url } = scene;
  const options = [...electing('payments'), '--ttl', '10s'];
  const a = await start('elector', 'a', ...options);
  await start('elector', 'b', ...options);
  await page.goto(url);
  await row('payments').getByText('next: b').waitFor();
  const history = page.getByLabel('History');

  await t.test(
    'P16.3: the history guesses nothing while the change is being recorded',
    async () => {
      await history.getByRole('row', { name: /a [\d-]+ [\d:]+ now/ }).waitFor();
      const guesses = await recordStates(
        page,
        '/vanished|unknown|up to|after/.test(text)',
        '.history',
      );
      for (const index of [0, 1, 2]) {
        await order('step-down', 'payments');
        await history
          .getByRole('row', { name: /\d\sm?s step-down/ })
          .nth(Math.min(index, 1))
          .waitFor();
        await history
          .getByRole('row', { name: `${'bab'[index]} ` })
          .getByText('now')
          .waitFor();
      }
      assert.deepEqual(await guesses(), []);
    },
  );

  await t.test('the timeline does not blame it on a later crash', async () => {
    await a.kill();
    const events = page.getByLabel('What happened').getByRole('listitem');
    await events.locator('.what').getByText('a cannot be reached').waitFor();
    for (const text of await events.filter({ hasText: 'leads' }).allInnerTexts())
      assert.doesNotMatch(text, /cannot be reached/);
  });

  await t.test('a successor without a standby is a warning, and no outage', async () => {
    await page.getByText('payments has a leader, but 1 member is down or cut off.').waitFor();
    await row('payments', '.warn').waitFor();
  });
});

/** Keeps the left and right edges of the names in the picture's last frame. */
const spyOnNames = `{
  const { clearRect, fillText } = CanvasRenderingContext2D.prototype;
  Object.assign(CanvasRenderingContext2D.prototype, {
    clearRect(...given) {
      window.drawn = { width: this.canvas.clientWidth, names: {} };
      clearRect.apply(this, given);
    },
    fillText(text, x, y, widthMax = 10_000) {
      window.drawn.names[text] = [x, x + Math.min(widthMax, this.measureText(text).width)];
      fillText.call(this, text, x, y, widthMax);
    },
  });
}`;

interface Drawn {
  readonly width: number;
  readonly names: Readonly<Record<string, readonly [number, number]>>;
}

test('six services, one of them with long names', async (t) => {
  const scene = await sceneOf(t);
  if (scene === undefined) return;
  const { etcd, herald, page, row, start, url, verdict } = scene;
  const [leader, next] = ['leader', 'next'].map((id) => id.padEnd(53, '-0123456789')) as [
    string,
    string,
  ];
  for (const id of [leader, next]) await start('elector', id, '--ttl', '10s', ...electing('audit'));
  const others = ['billing', 'mail', 'orders', 'payments', 'search'];
  await Promise.all(others.map((name) => start('elector', `${name}-1`, ...electing(name))));
  await page.addInitScript(spyOnNames);
  await page.goto(`${url}#election=audit`);
  await row('audit').getByText(`next: ${next}`).waitFor();
  await page.getByText('8 of 8 members know').waitFor();

  await t.test('the picture names the leader and the next one in full, at any width', async () => {
    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 800 });
      const { width: room = 0 } = (await page.locator('canvas').boundingBox()) ?? {};
      const { names } = await eventually('a picture with both names', async () => {
        const drawn = await page.evaluate<Drawn>('window.drawn');
        const hasBoth = leader in drawn.names && `${next} (next)` in drawn.names;
        return drawn.width === room && hasBoth && drawn;
      });
      for (const [name, [left, right]] of Object.entries(names))
        assert.ok(left >= 0 && right <= room + 0.5, `${name} is clipped at ${width} px`);
    }
    await checkLayout(page, 'long-names');
  });

  await t.test('choosing an election keeps the search and the table', async () => {
    await page.getByRole('button', { name: 'Table' }).click();
    await page.getByLabel('Find a member').fill('web');
    await page.getByRole('button', { name: 'mail' }).click();
    await page.getByRole('heading', { name: 'Who knows the leader of mail' }).waitFor();
    assert.equal(await page.getByLabel('Find a member').inputValue(), 'web');
    assert.equal(await page.getByRole('row', { name: /^web up/ }).count(), 1);
  });

  await t.test(
    'an outage of etcd comes before its consequences, also in herald status',
    async () => {
      for (const member of etcd.members) await member.stop('SIGKILL');
      const all = `nobody leads audit, ${others.join(', ')}`;
      await verdict.getByText(all).waitFor();
      const findings = await verdict.getByRole('listitem').allInnerTexts();
      assert.match(findings[0] ?? '', /: etcd at /);
      const { stdout } = await herald('status');
      assert.match(stdout, new RegExp(`What is wrong:\n.*: etcd at .*\n.*\n  ${all}\n.*$`));
    },
  );
});
