import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { withFile, type OpenFile } from './with-file.ts';

test('a file is closed after its use, also if that fails', async () => {
  await using folder = await temporaryFolder('herald-files');
  const path = join(folder.path, 'file');
  const used: OpenFile[] = [];
  await withFile(path, { flags: 'w' }, (file) => (used.push(file), file.write('text')));
  const failing = withFile(path, { flags: 'r' }, async (file) => {
    used.push(file);
    throw new Error(String(await file.readStart(2)));
  });
  await assert.rejects(failing, { message: 'te' });
  for (const file of used) await assert.rejects(file.readStart(1), { code: 'EBADF' });
});

test('a file is read whole up to 1 MB, and refused above that', async () => {
  await using folder = await temporaryFolder('herald-files');
  const path = join(folder.path, 'file');
  const read = () => withFile(path, { flags: 'r' }, (file) => file.readAll());
  const content = randomBytes(2 ** 20);
  writeFileSync(path, content);
  assert.ok(content.equals(await read()));
  appendFileSync(path, 'x');
  await assert.rejects(read, /at most 1048576 bytes/);
});
