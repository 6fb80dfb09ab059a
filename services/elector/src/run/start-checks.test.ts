/** What is checked before a command starts, and what the command is given. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryFolder } from '@herald/testbed';
import { writeNotice } from '../last-will/index.ts';
import { throughShell, withArguments, type Launch } from './exact-environment.ts';
import { programProblem } from './find-program.ts';
import { launcherProblem } from './launcher-problem.ts';
import { preloadWarning } from './preload.ts';
import { parseStandby, prepareStandby, standbyProblem } from './standby.ts';

describe('before a command starts', async () => {
  const { path: folder } = await temporaryFolder('herald-start');
  const fileWith = (name: string, text: string, mode = 0o755): string => {
    writeFileSync(join(folder, name), text, { mode });
    return join(folder, name);
  };
  const outputOf = async ({ env, script, words }: Launch): Promise<string> =>
    (await promisify(execFile)('/bin/sh', ['-c', script, 'sh', ...words], { env })).stdout;

  test('its environment passes the shell unchanged, and no value is an argument', async () => {
    const env = { 'a.b': 'secret "$x"  \\\n\'', '-c': '', IFS: 'x', OPTIND: '7' };
    const launch = await throughShell(['env'], env);
    const lines = Object.entries(env).map(([name, value]) => `${name}=${value}\n`);
    assert.equal(await outputOf(launch), lines.join(''));
    assert.doesNotMatch([launch.script, ...launch.words].join(' '), /secret/);
    const withoutUnpacking = await outputOf(withArguments(['env'], env));
    assert.ok(lines.slice(0, 2).every((line) => withoutUnpacking.includes(line)));
    assert.doesNotMatch(withoutUnpacking, /HERALD/);
  });

  test('its name may contain "=", and a script needs no shebang line', async () => {
    const script = fileWith('day=1', 'echo "ran $1"');
    assert.equal(await outputOf(await throughShell([script, 'a=b'], process.env)), 'ran a=b\n');
  });

  test('a program that cannot be started is detected, with the exit code of a shell', async () => {
    const problemOf = async (name: string): Promise<string> => {
      const problem = await programProblem(name, { PATH: folder });
      return problem === undefined ? 'none' : `${problem.exitCode} ${problem.message}`;
    };
    fileWith('good', '#!/bin/sh -e\n');
    assert.equal(await problemOf('good'), 'none');
    assert.match(await problemOf('sh'), /^127 "sh" is not found in /);
    assert.match(await problemOf('./no.sh'), /^127 \/.*no\.sh does not exist/);
    assert.match(await problemOf(fileWith('plain', '', 0o644)), /^126 .*chmod/);
    assert.match(await problemOf(folder), /^126 /);
    assert.match(await problemOf(fileWith('dos', '#!/bin/sh\r\n')), /^127 .*Unix line ends/);
  });

  test('an interpreter that env would not find is detected, and an unclear first line passes', async () => {
    const problemOf = async (line: string): Promise<string | undefined> => {
      const script = fileWith('through-env', `#!${line}\nexit 0\n`);
      const problem = await programProblem(script, { PATH: folder });
      return problem && `${problem.exitCode} ${problem.message}`;
    };
    fileWith('present', '');
    for (const words of ['absent', ' absent ', '-S absent --flag'])
      assert.match(
        (await problemOf(`/usr/bin/env ${words}`)) ?? '',
        /^127 .*needs "absent", which is not found in .*PATH$/,
      );
    assert.match((await problemOf('/usr/bin/env present\r')) ?? '', /^127 .*Unix line ends/);
    const passing = [
      'present',
      '-S present --flag',
      '',
      'absent --flag',
      '-S PATH=/opt absent',
      '-S -P /opt absent',
      '-i absent',
      '-S ${HOME}/absent',
      `${' '.repeat(5_000)}absent`,
    ];
    for (const words of passing)
      assert.equal(await problemOf(`/usr/bin/env ${words}`), undefined, words);
  });

  test('the check of a program lets the event loop run while it waits for the disk', async () => {
    const order: string[] = [];
    setImmediate(() => order.push('loop'));
    await programProblem(fileWith('waits', '#!/bin/sh\n'), {});
    assert.deepEqual(order, ['loop']);
  });

  test('a system without a shell is noticed', async () => {
    assert.equal(await launcherProblem(), undefined);
    const { message = '' } = (await launcherProblem([join(folder, 'sh'), '/usr/bin/env'])) ?? {};
    assert.match(message, /through \S+\/sh, which this system lacks/);
  });

  test('--standby refuses a signal that is not written in full', () => {
    for (const given of ['USR1', '-USR1', 'usr2', 'sigusr1', '10'])
      assert.throws(() => parseStandby(given), /such as SIGUSR1; for a file, write \.\//);
    for (const given of ['./USR1', 'stop', 'LEADER'])
      assert.equal(parseStandby(given).kind, 'file');
  });

  test("--standby neither deletes nor replaces another program's file", async () => {
    const path = fileWith('service.env', 'HERALD_ELECTION=billing\n');
    fileWith('draft.part', 'mine');
    symlinkSync(path, join(folder, 'link'));
    for (const name of ['service.env', 'draft', 'link', '.', 'service.env/below'])
      assert.ok(standbyProblem(parseStandby(join(folder, name))), name);
    await prepareStandby(parseStandby(path));
    await assert.rejects(
      writeNotice({ path, text: '' }, () => true),
      /did not write it/,
    );
    assert.equal(readFileSync(path, 'utf8'), 'HERALD_ELECTION=billing\n');
  });

  test('--standby names a file that cannot be written', async () => {
    await assert.rejects(
      writeNotice({ path: join(folder, 'gone/leads'), text: '' }, () => true),
      /--standby: cannot write \S+gone\/leads: ENOENT/,
    );
  });

  test('--standby removes the file of an earlier leader, and makes a missing folder', async () => {
    const old = fileWith('old', 'HERALD_ELECTION=a\nHERALD_LINEAGE=0\nHERALD_EPOCH=12\n');
    for (const path of [old, fileWith('empty', ''), join(folder, 'run/herald/leads')]) {
      assert.equal(standbyProblem(parseStandby(path)), undefined);
      await prepareStandby(parseStandby(path));
      assert.ok(!existsSync(path));
    }
    assert.ok(existsSync(join(folder, 'run/herald')));
  });
});

test("NODE_OPTIONS gets a warning for an agent, but not for flags or Yarn's loader", () => {
  for (const agent of [
    '-r a',
    '--import=a',
    '--require /.pnp.cjs -r a',
    '-r /node_modules/.pnpm/a.js',
  ])
    assert.match(preloadWarning(agent) ?? '', /-- env NODE_OPTIONS=/, agent);
  for (const other of [undefined, '--report-compact', '--require "/my app/.pnp.cjs"'])
    assert.equal(preloadWarning(other), undefined, other);
});
