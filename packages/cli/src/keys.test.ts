/** `herald keys new` and `keys show`. */
import assert from 'node:assert/strict';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { exitCodes } from '@herald/program';
import { temporaryFolder } from '@herald/testbed';
import { cluster, run } from './test-support/memory-cluster.ts';

test('keys new: writes a pair whose private key only the owner can read, and overwrites nothing', async () => {
  await using folder = await temporaryFolder('herald-cli');
  const out = join(folder.path, 'keys');
  const made = await run(cluster(), ['keys', 'new', '--out', out]);
  assert.equal(made.code, exitCodes.ok, made.stderr);
  const [, keyId = ''] = /^key ([0-9a-f]{16})$/m.exec(made.stdout) ?? [];
  assert.match(made.stdout, /signing\.key .*--signing-key$/m);
  assert.equal(statSync(join(out, 'signing.key')).mode & 0o777, 0o600);
  const before = readFileSync(join(out, 'signing.key'), 'utf8');

  const shown = await run(cluster(), [
    'keys',
    'show',
    join(out, 'signing.key'),
    join(out, 'signing.pub'),
  ]);
  assert.equal(
    shown.stdout,
    `${keyId}  private  ${join(out, 'signing.key')}\n${keyId}  public  ${join(out, 'signing.pub')}\n`,
  );
  const json = await run(cluster(), ['keys', 'show', join(out, 'signing.pub'), '--json']);
  assert.deepEqual(JSON.parse(json.stdout), {
    keyId,
    half: 'public',
    file: join(out, 'signing.pub'),
  });

  const again = await run(cluster(), ['keys', 'new', '--out', out]);
  assert.equal(again.code, exitCodes.badConfiguration);
  assert.match(again.stderr, /signing\.key already exists, and keys are never overwritten; choose/);
  assert.equal(readFileSync(join(out, 'signing.key'), 'utf8'), before);
});

test('keys show: reports a file without a key, with its name and a remedy', async () => {
  await using folder = await temporaryFolder('herald-cli');
  writeFileSync(join(folder.path, 'text'), 'no key at all');
  const text = await run(cluster(), ['keys', 'show', join(folder.path, 'text')]);
  assert.equal(text.code, exitCodes.badConfiguration);
  assert.match(
    text.stderr,
    /text holds nothing in PEM; it must hold the public keys .* herald keys new --out DIR/,
  );
  const missing = await run(cluster(), ['keys', 'show', join(folder.path, 'missing')]);
  assert.equal(missing.code, exitCodes.badConfiguration);
  assert.match(missing.stderr, /missing cannot be read: ENOENT/);
});
