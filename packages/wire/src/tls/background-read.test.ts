/** Key files on a share that stalls. */
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { eventually, lockFile, needsLinux, temporaryFolder } from '@herald/testbed';
import { FileSet } from './file-set.ts';
import { KeyFiles } from './key-files.ts';

/** Calls `before` at the start of each background read. */
function interceptReads(t: TestContext, before: (path: string) => unknown): void {
  const { stat } = fs.promises;
  const { mock } = t.mock.method(fs.promises, 'stat', async (path: string) => {
    await before(path);
    return stat(path);
  });
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
}

/** Lets each task for the thread pool wait this long. @returns a function that lets seconds pass */
function mockPool(t: TestContext, waitMs: number): (seconds: number) => Promise<void> {
  t.mock.timers.enable({ apis: ['setInterval'] });
  let nowMs = 0;
  const tasks: { atMs: number; done: () => void }[] = [];
  const { mock } = t.mock.method(crypto, 'randomFill', (_: unknown, done: () => void) => {
    tasks.push({ atMs: nowMs + waitMs, done });
  });
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  return async (seconds) => {
    await new Promise(setImmediate);
    for (let count = 0; count < seconds * 20; count++) {
      nowMs += 50;
      while (tasks[0] !== undefined && tasks[0].atMs <= nowMs) tasks.shift()?.done();
      t.mock.timers.tick(50);
    }
  };
}

for (const [waitMs, cause] of [
  [100, 'check its disk or share'],
  [600, "Node's thread pool is full"],
  [60_000, "Node's thread pool is full"],
] as const) {
  test(`if tasks wait ${waitMs} ms for a thread, a late read reports: ${cause}`, async (t) => {
    await using folder = await temporaryFolder('herald-files');
    const pass = mockPool(t, waitMs);
    const password = join(folder.path, 'password');
    fs.writeFileSync(password, 'old');
    const warnings: string[] = [];
    using keys = new KeyFiles({ etcd: { password } }, { warn: (text) => warnings.push(text) });
    let answer = (): void => undefined;
    const answered = new Promise<void>((resolve) => (answer = resolve));
    interceptReads(t, () => answered);
    void keys.reload();
    await pass(11);
    answer();
    // Also waits for the poll that came meanwhile, whose read would hold up the next test's.
    await keys.reload();
    assert.equal(warnings.length, 1);
    assert.ok(warnings[0]!.startsWith(`reading ${password} has taken 10 s: ${cause}`), warnings[0]);
  });
}

test('a process has one read in flight, and each reader warns once if that one is late', async (t) => {
  await using folder = await temporaryFolder('herald-files');
  const pass = mockPool(t, 50);
  const warnings: string[] = [];
  const paths = ['a', 'b', 'c', 'd', 'e'].map((name) => join(folder.path, name));
  const readers = paths.map((password) => {
    fs.writeFileSync(password, 'old');
    const keys = new KeyFiles({ etcd: { password } }, { warn: (text) => warnings.push(text) });
    fs.writeFileSync(password, 'new');
    return keys;
  });
  const begun: string[] = [];
  let answer = (): void => undefined;
  const answered = new Promise<void>((resolve) => (answer = resolve));
  interceptReads(t, (path) => (begun.push(path), answered));

  const reloads = readers.map((keys) => keys.reload());
  await pass(6);
  assert.equal(warnings.length, 0);
  await pass(600);
  assert.deepEqual(begun, [paths[0]]);
  assert.equal(warnings.length, readers.length);
  assert.ok(warnings.every((text) => text.startsWith(`reading ${paths[0]} has taken 10 s`)));

  readers[4]?.[Symbol.dispose]();
  answer();
  await Promise.all(reloads);
  const passwords = readers.map(({ etcd }) => etcd.password);
  assert.deepEqual(passwords, ['new', 'new', 'new', 'new', 'old']);
  assert.ok(!begun.includes(paths[4]!), 'a reader that is closed opens nothing');
  await Promise.all(readers.map((keys) => keys.reload()));
  for (const keys of readers) keys[Symbol.dispose]();
});

test('a swap of the link `..data` between two files is neither refused nor taken as a mix', async (t) => {
  await using folder = await temporaryFolder('herald-files');
  const at = (...names: string[]): string => join(folder.path, ...names);
  for (const version of ['1', '2']) {
    fs.mkdirSync(at(version));
    for (const name of ['cert', 'key']) fs.writeFileSync(at(version, name), version);
  }
  fs.symlinkSync('1', at('..data'));
  fs.symlinkSync('2', at('..next'));
  const seen: string[] = [];
  using files = new FileSet<'cert' | 'key', number>({
    paths: { cert: at('..data', 'cert'), key: at('..data', 'key') },
    open: ({ cert, key }) => seen.push(`${cert}+${key}`),
    report: (outcome) => seen.push(outcome),
    onStall: () => undefined,
  });
  interceptReads(t, (path) => {
    if (path.endsWith('key') && fs.existsSync(at('..next')))
      fs.renameSync(at('..next'), at('..data'));
  });
  await files.reload();
  assert.deepEqual(seen, ['1+1', '2+2', 'replaced']);
});

const skip = needsLinux('the locks of file servers');
test('a locked file holds up no other, and is read when it is free', { skip }, async () => {
  await using folder = await temporaryFolder('herald-files');
  const [first, second] = [join(folder.path, 'first'), join(folder.path, 'second')];
  for (const path of [first, second]) fs.writeFileSync(path, 'old');
  using locked = new KeyFiles({ etcd: { password: first } });
  using free = new KeyFiles({ etcd: { password: second } });
  for (const path of [first, second]) fs.writeFileSync(path, 'new');
  {
    await using lock = await lockFile(first);
    void locked.reload();
    await lock.met();
    await free.reload();
    assert.deepEqual([locked.etcd.password, free.etcd.password], ['old', 'new']);
  }
  await eventually('the new password', () => locked.etcd.password === 'new');
  assert.equal(locked.reloads.refused, 0);
});
