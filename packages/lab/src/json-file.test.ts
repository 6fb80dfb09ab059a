import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { whyNoReportIn, writeJsonFile } from './json-file.ts';

test('a report replaces an earlier report, and nothing else', async () => {
  await using folder = await temporaryFolder('herald-report');
  const file = join(folder.path, 'report.json');
  assert.equal(whyNoReportIn(file), undefined);
  await writeJsonFile(file, { nodes: 3, electors: 3, changes: [] });
  assert.equal(whyNoReportIn(file), undefined);
  await writeFile(file, '{ "name": "billing" }');
  assert.match(whyNoReportIn(file) ?? '', /Herald did not write it/);
  assert.match(whyNoReportIn(folder.path) ?? '', /not a regular file/);
  assert.match(whyNoReportIn(join(folder.path, 'no/report.json')) ?? '', /cannot be written to/);
});
