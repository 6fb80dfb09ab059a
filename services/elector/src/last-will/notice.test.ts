import assert from 'node:assert/strict';
import { existsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { removeNotice, writeNotice } from './notice.ts';

test("another program's huge file is neither read whole nor removed", async () => {
  await using folder = await temporaryFolder('herald-notice');
  const notice = { path: join(folder.path, 'leader'), text: 'ours' };
  writeFileSync(notice.path, '');
  truncateSync(notice.path, 2 ** 31); // sparse, so it takes no space
  await removeNotice(notice);
  assert.ok(existsSync(notice.path));
  await assert.rejects(
    writeNotice(notice, () => true),
    /Herald did not write it/,
  );
});
