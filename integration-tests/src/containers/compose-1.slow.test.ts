/** Runs docs/COMPOSE.md with Compose 1.29, and with all the nodes that it asks for. */
import { test } from 'node:test';
import { needsCompose1, prepareCompose } from './compose-cluster.ts';
import { openPage } from './compose-page.ts';

test('docker-compose.yml with Compose 1.29', needsCompose1, async (t) => {
  await using cluster = await prepareCompose('docker-compose');
  await using page = await openPage(t, cluster, (text) => text.replaceAll(' --wait', ''));
  await page.runToEnd();
});
