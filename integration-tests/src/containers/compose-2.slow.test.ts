/** Runs docs/COMPOSE.md with Compose 2, and with all the nodes that it asks for. */
import { test } from 'node:test';
import { findCompose, prepareCompose } from './compose-cluster.ts';
import { openPage } from './compose-page.ts';

test('docker-compose.yml with Compose 2', async (t) => {
  const { program, version } = findCompose(2);
  t.diagnostic(`Compose ${version}`);
  await using cluster = await prepareCompose(program);
  await using page = await openPage(t, cluster);
  await page.runToEnd();
});
