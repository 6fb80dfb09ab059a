/** What `herald doctor` reports when a real handshake fails for a missing extended key usage. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { CertificateAuthority } from '@herald/certs';
import { ProgramHere, runHere } from '@herald/program/test-support';
import { temporaryFolder } from '@herald/testbed';
import { generateKeyPair, type KeyUsage } from '@herald/wire';
import { createProgram } from '../program.ts';

const authority = await CertificateAuthority.create();

async function keysWith(usage: KeyUsage): Promise<string[]> {
  const { path } = await temporaryFolder('herald-keys');
  const { cert, key } = await authority.issue({ uris: ['herald://prod/node'], usages: [usage] });
  const files = {
    'ca.pem': authority.ca,
    'cert.pem': cert,
    'cert.key': key,
    'trusted-keys.pem': generateKeyPair().trustedKey,
  };
  for (const [name, text] of Object.entries(files))
    await writeFile(join(path, name), text, { mode: 0o600 });
  return ['--keys', path];
}

for (const [own, ofMember, named] of [
  ['serverAuth', 'serverAuth', 'clientAuth'],
  ['clientAuth', 'clientAuth', 'serverAuth'],
  ['clientAuth', 'serverAuth', undefined],
] as const) {
  test(`doctor with only ${own} asks a member with only ${ofMember}, and misses ${named ?? 'nothing'}`, async () => {
    const listen = ['--listen', '127.0.0.1:0', '--log-level', 'info'];
    await using node = new ProgramHere(createProgram(), [
      'node',
      ...listen,
      ...(await keysWith(ofMember)),
    ]);
    const address = String((await node.logged('node ready'))['address']);
    const argv = ['doctor', '--join', address, '--timeout', '30s', ...(await keysWith(own))];
    const { stdout } = await runHere(createProgram(), argv);
    assert.equal(/lacks the extended key usage (\w+)/.exec(stdout)?.[1], named, stdout);
    assert.equal(stdout.includes(`ok     member ${address}`), named === undefined, stdout);
  });
}
