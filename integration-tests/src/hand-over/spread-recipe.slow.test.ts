/** The recipe of docs/reference/elector-library.md, run as it stands there. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { createElector, type Elector } from '@herald/elector';
import { eventually, patienceMs, startEtcd } from '@herald/testbed';

const page = await readFile(
  new URL('../../../docs/reference/elector-library.md', import.meta.url),
  'utf8',
);
const [, code = ''] = /^```js check spread\.mjs\n(.*?)^```/ms.exec(page) ?? [];
const { spread } = (await import(`data:text/javascript,${encodeURIComponent(code)}`)) as {
  readonly spread: (elector: Elector, signal: AbortSignal) => Promise<void>;
};

const elections = Array.from({ length: 60 }, (_, index) => `shard-${index}`);
const ledBy = (elector: Elector): number =>
  elector.elections.filter((each) => each.isLeader()).length;

test('one elector leads all elections until the recipe spreads them, also over a copy that comes back', async (t) => {
  await using etcd = await startEtcd();
  const start = (id: string): Promise<Elector> =>
    createElector({
      id,
      elections,
      etcd: { endpoints: etcd.endpoint, waitMs: patienceMs },
      listen: '127.0.0.1:0',
      ttlSeconds: 30,
      insecure: true,
      handleSignals: false,
    });
  const untilLed = (electors: readonly Elector[], counts: string): Promise<unknown> =>
    eventually(`${counts} leaderships`, () => electors.map(ledBy).join(' / ') === counts);

  await using a = await start('a');
  await untilLed([a], '60');
  await using b = await start('b');
  await using c = await start('c');
  await eventually('all are candidates', () => a.elections.every(({ line }) => line.length === 3));
  assert.deepEqual([a, b, c].map(ledBy), [60, 0, 0]);

  for (const each of [a, b, c]) void spread(each, t.signal);
  await untilLed([a, b, c], '21 / 22 / 17');
  await a.close();
  await using again = await start('a');
  void spread(again, t.signal);
  await untilLed([again, b, c], '21 / 22 / 17');
});
