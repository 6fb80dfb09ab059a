import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { beforeEach, describe, test } from 'node:test';
import { runHere } from '@herald/program/test-support';
import { temporaryFolder } from '@herald/testbed';
import { createProgram } from './program.ts';
import { withRemembered } from './remembered.ts';

describe('the cluster that commands ask', () => {
  let folder: string;
  let env: { readonly HERALD_CONFIG: string };
  beforeEach(async () => {
    folder = (await temporaryFolder('herald-use')).path;
    env = { HERALD_CONFIG: join(folder, 'herald', 'cluster.env') };
  });
  const use = (...words: readonly string[]) => runHere(createProgram(), ['use', ...words], env);

  test('is remembered until it is forgotten', async () => {
    const { stdout } = await use('--join', 'a:1,b:2', '--keys', relative('.', folder));
    const keys = folder;
    assert.equal(
      stdout,
      `remembered in ${env.HERALD_CONFIG}:\n  HERALD_JOIN=a:1,b:2\n  HERALD_KEYS=${keys}`,
    );
    assert.equal((await use()).stdout, stdout);
    assert.deepEqual(withRemembered(env, []), {
      ...env,
      HERALD_JOIN: 'a:1,b:2',
      HERALD_KEYS: keys,
    });
    assert.equal((await use('--forget')).stdout, 'no cluster is remembered');
    assert.deepEqual(withRemembered(env, []), env);
  });

  test('is overridden by variables, and its keys by any security option', async () => {
    await use('--join', 'a:1', '--keys', folder);
    const joined = { ...env, HERALD_JOIN: 'c:3' };
    assert.deepEqual(withRemembered(joined, []), { ...joined, HERALD_KEYS: folder });
    for (const flag of ['--insecure', '--keys', '--tls-ca=x', '--trusted-keys'])
      assert.deepEqual(withRemembered(joined, [flag]), joined);
    const insecure = { ...joined, HERALD_INSECURE: 'true' };
    assert.deepEqual(withRemembered(insecure, []), insecure);
  });

  test('keeps its comments, and the settings that are not given again', async () => {
    mkdirSync(join(folder, 'herald'));
    writeFileSync(env.HERALD_CONFIG, '# prod\nHERALD_JOIN=a:1\n');
    await use('--keys', folder);
    await use('--join', 'b:2');
    const text = (): string => readFileSync(env.HERALD_CONFIG, 'utf8');
    assert.equal(text(), `# prod\nHERALD_KEYS=${folder}\nHERALD_JOIN=b:2\n`);
    await use('--forget');
    assert.equal(text(), '# prod\n');
  });

  test('a file with other variables is neither replaced nor removed', async () => {
    const file = join(folder, 'service.env');
    writeFileSync(file, 'DATABASE=billing\n');
    for (const words of [['--join', 'a:1'], ['--forget']]) {
      assert.match((await use('--config', file, ...words)).stderr, /service\.env: line 1 must be/);
      assert.equal(readFileSync(file, 'utf8'), 'DATABASE=billing\n');
    }
    assert.match((await use('--config', folder, '--join', 'a:1')).stderr, /see --config/);
  });

  test('a folder of keys that does not exist is refused', async () => {
    assert.match((await use('--keys', join(folder, 'no'))).stderr, /--keys: there is no folder/);
    assert.ok(!existsSync(env.HERALD_CONFIG));
  });

  test('is read from a file with a byte order mark, CRLF, comments and "export"', () => {
    for (const text of ['HERALD_JOIN=a:1', '\uFEFF# ours\r\n\r\nexport HERALD_JOIN=a:1\r\n']) {
      writeFileSync(join(folder, 'file'), text);
      const file = { HERALD_CONFIG: join(folder, 'file') };
      assert.equal(withRemembered(file, [])['HERALD_JOIN']?.trim(), 'a:1');
    }
  });

  test('quotes around a value are removed, and those within it stay', () => {
    for (const [written, read] of [
      ['"/our keys"', '/our keys'],
      ["'/our keys' ", '/our keys'],
      [`"/o'neill"`, "/o'neill"],
      ['"/keys #2" # "ours"', '/keys #2'],
      ['/our "keys"', '/our "keys"'],
    ] as const) {
      const file = { HERALD_CONFIG: join(folder, 'file') };
      writeFileSync(file.HERALD_CONFIG, `export HERALD_KEYS=${written}\r\n`);
      assert.equal(withRemembered(file, [])['HERALD_KEYS'], read);
    }
  });

  test('comments and spaces after a value are ignored, with any line end', () => {
    const file = { HERALD_CONFIG: join(folder, 'file') };
    for (const end of ['\r', ' \t\n', '  # ours #2\r\n']) {
      writeFileSync(
        file.HERALD_CONFIG,
        `# prod${end}HERALD_JOIN=a:1${end}HERALD_KEYS=${folder}${end}`,
      );
      assert.deepEqual(withRemembered(file, []), {
        ...file,
        HERALD_JOIN: 'a:1',
        HERALD_KEYS: folder,
      });
    }
  });

  test('a folder whose name looks like a comment is read as it was written', async () => {
    for (const name of ['keys', 'keys #2', 'keys#3', 'keys ', `keys #2 # "o'neill"`]) {
      mkdirSync(join(folder, name));
      await use('--keys', `${folder}/${name}/`);
      assert.equal(withRemembered(env, [])['HERALD_KEYS'], join(folder, name));
    }
  });

  test('such a folder stays remembered while it is missing, unless another is chosen', async () => {
    const [plain, odd] = [join(folder, 'keys'), join(folder, 'keys #2')];
    for (const each of [plain, odd]) mkdirSync(each);
    await use('--keys', odd);
    for (const [flag, value, expected] of [
      ['--join', 'a:1', odd],
      ['--keys', plain, plain],
    ] as const) {
      rmdirSync(odd);
      await use(flag, value);
      mkdirSync(odd);
      assert.equal(withRemembered(env, [])['HERALD_KEYS'], expected);
    }
  });

  test('is read from a pipe, but not from a file of more than 1 MB', () => {
    const [pipe, file] = [join(folder, 'pipe'), join(folder, 'file')];
    execFileSync('mkfifo', [pipe]);
    spawn('sh', ['-c', 'echo HERALD_JOIN=a:1 >"$0"', pipe], { stdio: 'ignore' });
    assert.equal(withRemembered({ HERALD_CONFIG: pipe }, [])['HERALD_JOIN'], 'a:1');
    writeFileSync(file, '#'.repeat(2 ** 20 + 1));
    assert.throws(
      () => withRemembered({ HERALD_CONFIG: file }, []),
      /at most 1048576 bytes long; see --config/,
    );
  });

  test('a file in UTF-16 is refused with that cause', () => {
    const file = { HERALD_CONFIG: join(folder, 'file') };
    writeFileSync(file.HERALD_CONFIG, Buffer.from('\uFEFFHERALD_JOIN=a:1\r\n', 'utf16le'));
    assert.throws(() => withRemembered(file, []), /got UTF-16; save the file as UTF-8/);
  });

  test('a line with an unknown variable is rejected, with its line number', async () => {
    await use('--join', 'a:1');
    writeFileSync(env.HERALD_CONFIG, `${readFileSync(env.HERALD_CONFIG, 'utf8')}HERALD_JION=a:1\n`);
    assert.throws(() => withRemembered(env, []), {
      code: 'BAD_CONFIGURATION',
      message: `${env.HERALD_CONFIG}: line 2 must be HERALD_JOIN=… or HERALD_KEYS=…, got "HERALD_JION=a:1"`,
    });
  });
});
