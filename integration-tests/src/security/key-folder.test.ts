/** Electors and clients are given the folder of `herald certs` by its path. */
import assert from 'node:assert/strict';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { createClient } from '@herald/client';
import { createElector } from '@herald/elector';
import { CertificateAuthority } from '@herald/certs';
import { createLogger } from '@herald/program/log';
import { foundCluster, eventually, patienceMs, startEtcd, temporaryFolder } from '@herald/testbed';
import {
  generateKeyPair,
  keyFileNames,
  KeyFiles,
  keyPathsIn,
  partyPathsIn,
  type KeyFile,
} from '@herald/wire';
import { materialOf } from '../test-support/tls-party.ts';

type Texts = { readonly [File in KeyFile]?: string };

describe('P10: a folder of keys', () => {
  let root: string;
  let authority: CertificateAuthority;
  const pair = generateKeyPair();

  before(async () => {
    root = (await temporaryFolder('herald-keys')).path;
    authority = await CertificateAuthority.create();
  });

  const write = async (holder: string, texts: Texts): Promise<string> => {
    const folder = join(root, holder);
    await mkdir(folder, { recursive: true });
    for (const [name, text] of Object.entries<string>(texts)) {
      const path = join(folder, keyFileNames[name as keyof typeof keyFileNames]);
      // The file is replaced by a rename, as operators should do, so that no reader sees half of it.
      await writeFile(`${path}.new`, text);
      await rename(`${path}.new`, path);
    }
    return folder;
  };

  it('is all that an elector and a client need', async () => {
    const { signingKey, trustedKey: trustedKeys } = pair;
    const elector = await materialOf(authority, 'herald://prod/elector/a');
    const client = await materialOf(authority, 'herald://prod/client');
    const etcd = await startEtcd();
    await foundCluster(etcd, 'prod');
    try {
      await using a = await createElector({
        keys: await write('a', { ...elector, signingKey, trustedKeys }),
        elections: { payments: '127.0.0.1:8080' },
        etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
        listen: '127.0.0.1:0',
      });
      assert.equal(a.id, 'a');
      const keys = await write('client', { ...client, trustedKeys });
      await using asking = createClient({ keys, seeds: [a.address], election: 'payments' });
      const leader = await asking.getLeader({ timeoutMs: patienceMs });
      assert.deepEqual([leader.leaderId, leader.address], ['a', '127.0.0.1:8080']);
      assert.throws(() => createClient({ keys: root, seeds: ['a:1'], election: 'payments' }), {
        code: 'INVALID_ARGUMENT',
        message: `keys: ${root} has no ca.pem, cert.pem, cert.key, trusted-keys.pem, because it holds a folder for each role; give the folder of an elector, node, client or operator`,
      });
    } finally {
      await etcd[Symbol.asyncDispose]();
    }
  });

  it('warns when a signing key returns that was removed, and not of a new one', async () => {
    const material = await materialOf(authority, 'herald://prod/client');
    const folder = await write('c', { ...material, trustedKeys: pair.trustedKey });
    const warnings: string[] = [];
    const party = partyPathsIn(keyPathsIn(folder), folder);
    using holder = new KeyFiles({ party }, { warn: (text) => warnings.push(text) });
    const next = generateKeyPair().trustedKey;
    const counts: number[] = [];
    for (const trustedKeys of [pair.trustedKey + next, next, pair.trustedKey, pair.trustedKey]) {
      await write('c', { trustedKeys });
      await holder.reload();
      counts.push(warnings.length);
    }
    assert.deepEqual(counts, [0, 0, 1, 1]);
    assert.ok(warnings[0]?.startsWith(`the signing key ${pair.keyId} was removed, and is trusted`));
  });

  it('is refused in the log of an elector that has one', async () => {
    const { signingKey, trustedKey: trustedKeys } = pair;
    const material = await materialOf(authority, 'herald://prod/elector/c');
    const lines: string[] = [];
    const destination = { write: (line: string) => lines.push(line) };
    await using etcd = await startEtcd();
    await foundCluster(etcd, 'prod');
    await using elector = await createElector({
      keys: await write('c', { ...material, signingKey, trustedKeys }),
      elections: ['payments'],
      etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
      listen: '127.0.0.1:0',
      logger: createLogger({ name: 'test', level: 'warn', destination }),
    });
    await write(elector.id, { cert: 'half a file' });
    await eventually('the line', () => /"keys: .*The previous files stay/.test(lines.join('')));
    assert.deepEqual(
      elector.member.conditions.list().map(({ code }) => code),
      ['KEYS_REFUSED'],
    );
  });

  it('P10.9: gives one warning for all clients when its certificate ends soon', async (t) => {
    const warned = t.mock.method(process, 'emitWarning', () => undefined).mock;
    const dayMs = 86_400_000;
    for (const [daysLeft, count] of [
      [30, 0],
      [3, 1],
    ] as const) {
      const life = {
        validFromMs: Date.now() - 300 * dayMs,
        expiresAtMs: Date.now() + daysLeft * dayMs,
      };
      const issued = await authority.issue({ uris: ['herald://prod/client'], ...life });
      const keys = await write('d', { ...issued, ca: authority.ca, trustedKeys: pair.trustedKey });
      const options = { keys, election: 'payments', seeds: ['127.0.0.1:1'] };
      await Promise.all([createClient(options), createClient(options)].map((each) => each.close()));
      assert.equal(warned.callCount(), count);
    }
    assert.match(
      String(warned.calls[0]?.arguments[0]),
      /^keys: .* in cert\.pem expires at .*; renew it/,
    );
  });

  it('P7: is reloaded when its files match each other, and ignored while they do not', async () => {
    const uri = 'herald://prod/elector/b';
    const first = await materialOf(authority, uri);
    const { signingKey, trustedKey: trustedKeys } = pair;
    const folder = await write('b', { ...first, signingKey, trustedKeys });
    const warnings: string[] = [];
    const onWarning = ({ message }: Error): number => warnings.push(message);
    process.on('warning', onWarning);
    using holder = new KeyFiles(
      { party: partyPathsIn(keyPathsIn(folder), folder) },
      { intervalMs: 5 },
    );
    const next = await materialOf(authority, uri);
    const other = generateKeyPair();

    await write('b', { cert: next.cert, signingKey: other.signingKey });
    const refused =
      /signing\.key holds the key .*, which is not among the trusted keys.*The previous files stay/;
    await eventually('the warning', () => warnings.some((each) => refused.test(each)));
    assert.equal(holder.tls?.material.cert, first.cert);
    assert.equal(holder.signer?.keyId, pair.keyId);

    await write('b', { key: next.key, trustedKeys: trustedKeys + other.trustedKey });
    await eventually('the new keys', () => holder.signer?.keyId === other.keyId);
    assert.equal(holder.tls.material.cert, next.cert);
    assert.deepEqual(holder.trust?.keyIds, [pair.keyId, other.keyId]);

    await write('b', { trustedKeys: other.trustedKey });
    await eventually('the old key to be gone', () => holder.trust?.keyIds.length === 1);
    process.off('warning', onWarning);
  });
});
