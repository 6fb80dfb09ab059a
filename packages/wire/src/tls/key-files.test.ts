/** The process warning for key files that are refused. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { KeyFiles } from './key-files.ts';

test('a slow replacement causes no warning, and a lasting mistake one for all readers', async (t) => {
  await using folder = await temporaryFolder('herald-files');
  const password = join(folder.path, 'password');
  writeFileSync(password, 'one');
  t.mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
  const warned = t.mock.method(process, 'emitWarning', () => undefined).mock;
  using first = new KeyFiles({ etcd: { password } });
  using second = new KeyFiles({ etcd: { password } });
  const pass = async (seconds: number): Promise<void> => {
    for (let count = 0; count < seconds; count++) {
      t.mock.timers.tick(1_000);
      // Waits for the poll that the tick may have begun.
      await Promise.all([first.reload(), second.reload()]);
    }
  };

  await pass(4);
  rmSync(password);
  await pass(14);
  writeFileSync(password, 'two');
  await pass(60);
  assert.deepEqual([first.etcd.password, second.etcd.password], ['two', 'two']);
  assert.equal(warned.callCount(), 0);

  for (const count of [1, 2]) {
    rmSync(password);
    await pass(100);
    assert.equal(warned.callCount(), count);
    writeFileSync(password, `new ${count}`);
    await pass(5);
  }
  assert.match(String(warned.calls[0]?.arguments[0]), /ENOENT.*The previous files stay in use/);
});
