import assert from 'node:assert/strict';
import { renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { WireError } from '../base/errors.ts';
import { FileSet } from './file-set.ts';

let folder: string;
let reports: string[];
let refuses: (text: string) => boolean;

beforeEach(async () => {
  folder = (await temporaryFolder('herald-files')).path;
  reports = [];
  refuses = (text) => text.includes('bad');
});

const path = (name: string): string => join(folder, name);
const write = (name: string, text: string | Buffer): void => {
  writeFileSync(path(name), text);
};

function follow(names: readonly string[]): FileSet<string, string> {
  return new FileSet<string, string>({
    paths: Object.fromEntries(names.map((name) => [name, path(name)])),
    open: (texts) => {
      for (const [name, text = ''] of Object.entries(texts)) {
        if (refuses(text)) throw new WireError('INVALID_VALUE', name, `holds ${text}`);
      }
      return Object.values(texts).join('+');
    },
    report: (outcome, text) => reports.push(`${outcome}: ${text}`),
    onStall: (text) => reports.push(`stalled: ${text}`),
  });
}

test('files are loaded together, at the start and whenever one is replaced', async () => {
  write('cert', 'c1');
  write('key', 'k1');
  const files = follow(['cert', 'key']);
  assert.equal(files.opened, 'c1+k1');
  write('key', 'k2');
  await files.reload();
  assert.equal(files.opened, 'c1+k2');
  assert.deepEqual(reports, [`replaced: files were replaced: ${path('cert')}, ${path('key')}`]);
});

test('the swap of a symbolic link, by which orchestrators replace secrets, is noticed', async () => {
  write('first', 'one');
  write('second', 'two');
  symlinkSync(path('first'), path('keys'));
  const files = follow(['keys']);
  symlinkSync(path('second'), path('next'));
  renameSync(path('next'), path('keys'));
  await files.reload();
  assert.equal(files.opened, 'two');
});

test('rejected contents change nothing, are reported once, and are retried at each reload', async () => {
  write('cert', 'one');
  const files = follow(['cert']);
  write('cert', 'bad until tomorrow');
  await files.reload();
  await files.reload();
  assert.equal(files.opened, 'one');
  const refusal = `refused: ${path('cert')} holds bad until tomorrow. The previous files stay in use`;
  assert.deepEqual(reports, [refusal]);
  // The file is unchanged, but has become valid with time.
  refuses = () => false;
  await files.reload();
  assert.equal(files.opened, 'bad until tomorrow');
  assert.match(reports[1] ?? '', /^replaced: /);
});

test('a mistake is reported again if it recurs after it was fixed', async () => {
  write('cert', 'one');
  const files = follow(['cert']);
  for (const text of ['bad', 'one', 'bad']) {
    write('cert', text);
    await files.reload();
  }
  assert.equal(reports.length, 2);
});

test('a file that vanishes for a moment changes nothing', async () => {
  write('cert', 'one');
  const files = follow(['cert']);
  rmSync(path('cert'));
  await files.reload();
  assert.match(reports[0] ?? '', /cert cannot be read: ENOENT/);
  write('cert', 'one');
  await files.reload();
  assert.equal(files.opened, 'one');
  assert.equal(reports.length, 1);
});

test('an unusable file at the start causes an error that names the file', () => {
  assert.throws(() => follow(['missing']), /missing cannot be read: ENOENT/);
  assert.throws(() => follow(['.']), /must be a regular file/);
  write('large', 'x'.repeat(1_048_577));
  assert.throws(() => follow(['large']), /large cannot be read: it must be at most 1048576 bytes/);
  write('cert', 'bad');
  assert.throws(() => follow(['cert']), { message: `${path('cert')} holds bad` });
});
