/** Text from a user stays text when a command prints it. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { runHere } from '@herald/program/test-support';
import { heraldProgram, temporaryFolder } from '@herald/testbed';
import { createProgram } from './program.ts';

const red = '\x1b[31m';

function assertEscaped(output: string): void {
  assert.ok(output.includes('\\u001b[31m') && !output.includes(red), JSON.stringify(output));
}

test('a shell reads the path in a printed command as one word', async () => {
  await using folder = await temporaryFolder('herald-echo');
  const out = join(folder.path, "o'neill's keys $(echo x)");
  const { stdout } = await runHere(createProgram(), ['certs', '--cluster', 'a', '--out', out]);
  const [, word = ''] = /herald node --keys (.*) …/.exec(stdout) ?? [];
  assert.equal(String(execFileSync('sh', ['-c', `printf %s ${word}`])), join(out, 'node'));
});

test('K6: control characters in a printed path are escaped', async () => {
  await using folder = await temporaryFolder('herald-echo');
  const out = join(folder.path, red);
  for (const argv of [
    ['certs', '--cluster', 'a', '--out', out],
    ['keys', 'new', '--out', out],
    ['keys', 'show', join(out, 'signing.pub')],
    ['use', '--keys', out, '--config', join(out, 'file')],
  ])
    assertEscaped((await runHere(createProgram(), argv)).stdout);
});

test('K6: control characters in errors and notes are escaped', () => {
  const once = [heraldProgram(), 'once', 'job', '--insecure', '--schedule', '@daily'];
  for (const rest of [
    ['--timezone', red, '--', 'true'],
    ['--', `./${red}`],
  ])
    assertEscaped(String(spawnSync(process.execPath, [...once, ...rest], { env: {} }).stderr));
});
