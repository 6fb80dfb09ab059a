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
  const pass = (seconds: number): void => {
    for (let count = 0; count < seconds * 2; count++) t.mock.timers.tick(500);
  };
  using first = new KeyFiles({ etcd: { password } });
  using second = new KeyFiles({ etcd: { password } });

  pass(4);
  rmSync(password);
  pass(14);
  writeFileSync(password, 'two');
  pass(60);
  assert.deepEqual([first.etcd.password, second.etcd.password], ['two', 'two']);
  assert.equal(warned.callCount(), 0);

  for (const count of [1, 2]) {
    rmSync(password);
    pass(600);
    assert.equal(warned.callCount(), count);
    writeFileSync(password, `new ${count}`);
    pass(5);
  }
  assert.match(String(warned.calls[0]?.arguments[0]), /ENOENT.*The previous files stay in use/);
});
