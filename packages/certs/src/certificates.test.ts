/** Tests that `herald certs` gives each holder the right files, keeps valid ones, and renews those that expire soon. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { cp, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, before as beforeAll, beforeEach, describe, it } from 'node:test';
import { parseClusterName, parseNodeId } from '@herald/core';
import { heraldWith, runHere } from '@herald/program/test-support';
import { temporaryFolder } from '@herald/testbed';
import { parseSigningKey, parseTrustedKeys, TlsKeeper, trustedKeysMax } from '@herald/wire';
import { certsCommand } from './certs.ts';
import { writeClusterKeys, type ClusterKeysOptions } from './cluster-keys.ts';

const dayMs = 24 * 3_600_000;
const validForMs = 90 * dayMs;
const startMs = Date.UTC(2030, 0, 1);
const cluster = parseClusterName('demo');
const electors = ['elector-1', 'elector-2'].map((id) => parseNodeId(id));
const holders = [...electors, 'node', 'client', 'operator'];

let folder: string;
beforeEach(async () => {
  folder = (await temporaryFolder('herald-keys')).path;
});

describe('the keys of a cluster', () => {
  const write = async (afterMs = 0, changes: Partial<ClusterKeysOptions> = {}) => {
    const plan = { folder, cluster, electors, etcd: ['etcd-1'], validForMs, ...changes };
    const folders = await writeClusterKeys({ ...plan, nowMs: startMs + afterMs });
    return folders.flatMap(({ written }) => written);
  };
  let original: string;
  let originalPaths: readonly string[];
  beforeAll(async () => {
    original = (await temporaryFolder('herald-keys')).path;
    originalPaths = await write(0, { folder: original });
  });
  /** As a first `write()`, without the cost of new keys. */
  const copyWritten = () => cp(original, folder, { recursive: true });
  const read = (...path: string[]) => readFile(join(folder, ...path), 'utf8');
  const certificate = async (...path: string[]) => new X509Certificate(await read(...path));
  const keeper = async (holder: string, nowMs = startMs) => {
    const files = ['ca.pem', 'cert.pem', 'cert.key'].map((name) => read(holder, name));
    const [ca = '', cert = '', key = ''] = await Promise.all(files);
    return new TlsKeeper({ ca, cert, key }, () => nowMs);
  };

  it('give each holder its identity and the trusted signing keys', async () => {
    await copyWritten();
    for (const holder of holders) {
      const isElector = holder.startsWith('elector');
      const identity = isElector ? { role: 'elector', name: holder } : { role: holder };
      assert.deepEqual((await keeper(holder)).identity, { cluster, ...identity });
      assert.equal(parseTrustedKeys(await read(holder, 'trusted-keys.pem')).length, 2);
    }
    const { keyId } = parseSigningKey(await read('elector-1', 'signing.key'));
    const trusted = parseTrustedKeys(await read('client', 'trusted-keys.pem'));
    assert.ok(trusted.some((key) => key.keyId === keyId));
  });

  it('are valid at once on a machine whose clock is behind, also after the CA was renewed', async () => {
    await copyWritten();
    for (const afterMs of [0, 9 * validForMs + dayMs]) {
      const paths = afterMs === 0 ? originalPaths : await write(afterMs);
      const written = paths.filter((path) => /(ca|cert|etcd)\.pem$/.test(path));
      assert.ok(written.includes('etcd-1/ca.pem') && written.includes('node/cert.pem'));
      for (const path of written) {
        const { validFrom } = await certificate(path);
        assert.equal(Date.parse(validFrom), startMs + afterMs - 3_600_000, path);
      }
    }
  });

  it('have a shared folder if no elector is named, which stays when electors are named later', async () => {
    await write(0, { electors: [], etcd: [] });
    const signingKey = await read('elector', 'signing.key');
    await write(0, { etcd: [] });
    assert.deepEqual((await keeper('elector')).identity, { cluster, role: 'elector' });
    assert.equal(await read('elector', 'signing.key'), signingKey);
    assert.equal(parseTrustedKeys(await read('client', 'trusted-keys.pem')).length, 3);
    assert.deepEqual(await write(0, { electors: [], etcd: [] }), []);
  });

  it('keep the name of an elector that is called "elector"', async () => {
    await write(0, { electors: [parseNodeId('elector')], etcd: [] });
    await write(0, { etcd: [] });
    assert.equal((await keeper('elector')).identity.name, 'elector');
  });

  it('include host names for tools that check them', async () => {
    await copyWritten();
    for (const member of ['elector-1', 'node']) {
      const found = await certificate(member, 'cert.pem');
      assert.equal(found.checkHost('herald'), 'herald');
      assert.equal(found.checkHost('localhost'), 'localhost');
      assert.equal(found.checkIP('127.0.0.1'), '127.0.0.1');
    }
  });

  it('name an IPv6 address of etcd, and keep its folder', async () => {
    const etcd = ['fd00::a:1', '::1'];
    await copyWritten();
    await write(0, { etcd });
    for (const host of etcd) assert.ok((await certificate(host, 'cert.pem')).checkIP(host));
    assert.deepEqual(await write(0, { etcd: [] }), []);
    assert.ok((await write(validForMs)).includes('::1/cert.pem'));
  });

  it('give only electors access to etcd', async () => {
    await copyWritten();
    const etcd = await certificate('etcd-1', 'ca.pem');
    const server = await certificate('etcd-1', 'cert.pem');
    assert.ok(server.verify(etcd.publicKey) && server.checkHost('etcd-1'));
    const elector = await certificate('elector-1', 'etcd.pem');
    assert.ok(elector.verify(etcd.publicKey));
    assert.equal(elector.subjectAltName, undefined, 'etcd would look host names up');
    assert.notEqual(elector.subject, server.subject, 'an elector is no member of etcd');
    for (const holder of holders) {
      assert.ok(!(await certificate(holder, 'cert.pem')).verify(etcd.publicKey), holder);
    }
  });

  it('are readable only by their owner if they are private', async () => {
    for (const path of originalPaths) {
      const isSecret = (await readFile(join(original, path), 'utf8')).includes('PRIVATE KEY');
      const mode = (await stat(join(original, path))).mode & 0o777;
      assert.equal(mode, isSecret ? 0o600 : 0o644, path);
    }
  });

  it('are renewed by the same CA in the last third of their lifetime, and not before', async () => {
    await copyWritten();
    const before = await keeper('node');
    assert.deepEqual(await write((validForMs * 2) / 3 - dayMs), []);
    const laterMs = (validForMs * 2) / 3 + dayMs;
    const renewed = await write(laterMs);
    assert.ok(renewed.length > 0 && renewed.every((path) => /(cert|etcd)\.(pem|key)$/.test(path)));
    const after = await keeper('node', startMs + laterMs);
    assert.equal(after.material.ca, before.material.ca);
    assert.ok(after.expiresAtMs > before.expiresAtMs);
  });

  it('renew their CAs before these expire, and stay compatible with the previous folders', async () => {
    await copyWritten();
    const laterMs = 9 * validForMs + dayMs;
    await write(laterMs - 65 * dayMs);
    const readAll = () =>
      Promise.all(
        [
          ['node/ca.pem', 'node/cert.pem'],
          ['etcd-1/ca.pem', 'elector-1/etcd.pem'],
          ['elector-1/etcd-ca.pem', 'etcd-1/cert.pem'],
        ].map(async ([ca = '', cert = '']) => ({
          ca: await certificate(ca),
          cert: await certificate(cert),
        })),
      );
    const before = await readAll();
    const renewed = await write(laterMs);
    for (const [index, after] of (await readAll()).entries()) {
      const old = before[index] ?? assert.fail();
      assert.ok(Date.parse(after.ca.validTo) > Date.parse(old.ca.validTo));
      assert.notEqual(after.cert.serialNumber, old.cert.serialNumber);
      for (const [{ ca }, { cert }] of [
        [old, after],
        [after, old],
      ] as const) {
        assert.ok(cert.checkIssued(ca) && cert.verify(ca.publicKey));
      }
    }
    assert.ok(renewed.includes('authority/herald.key') && renewed.includes('node/ca.pem'));
    assert.equal((await keeper('node', startMs + laterMs)).identity.role, 'node');
  });

  it('are reissued if a file is missing or belongs to another holder', async () => {
    await copyWritten();
    await rm(join(folder, 'node', 'cert.key'));
    assert.deepEqual([...(await write())].sort(), ['node/cert.key', 'node/cert.pem']);
    for (const file of ['cert.pem', 'cert.key']) {
      await writeFile(join(folder, 'client', file), await read('operator', file));
    }
    assert.deepEqual([...(await write())].sort(), ['client/cert.key', 'client/cert.pem']);
  });

  it('trust an added elector in every folder, and still trust the existing ones', async () => {
    await copyWritten();
    const written = await write(0, { electors: [parseNodeId('elector-3')], etcd: [] });
    const others = written.filter((path) => !path.startsWith('elector-3/'));
    assert.deepEqual(others.sort(), holders.map((holder) => `${holder}/trusted-keys.pem`).sort());
    const signers = ['elector-1', 'elector-2', 'elector-3'];
    const keyIds = await Promise.all(
      signers.map(async (id) => parseSigningKey(await read(id, 'signing.key')).keyId),
    );
    for (const holder of [...holders, 'elector-3']) {
      const trusted = parseTrustedKeys(await read(holder, 'trusted-keys.pem'));
      assert.deepEqual(trusted.map(({ keyId }) => keyId).sort(), keyIds.sort(), holder);
    }
    const atEtcd = await certificate('elector-3', 'etcd.pem');
    assert.ok(atEtcd.verify((await certificate('etcd-1', 'ca.pem')).publicKey));
  });

  it('no longer trust an elector whose folder was removed', async () => {
    await copyWritten();
    await rm(join(folder, 'elector-2'), { recursive: true });
    await write(0, { electors: electors.slice(0, 1) });
    assert.equal(parseTrustedKeys(await read('node', 'trusted-keys.pem')).length, 1);
  });

  it('are refused for more electors than a member can trust', async () => {
    const many = Array.from({ length: trustedKeysMax + 1 }, (_, index) => parseNodeId(`e${index}`));
    const message = /^--elector: that makes 65 electors, and members trust the keys of 64 at most/;
    await assert.rejects(write(0, { electors: many }), { code: 'BAD_CONFIGURATION', message });
    assert.deepEqual(await readdir(folder), []);
    // One fewer gets as far as the next check, which saves issuing their certificates.
    await mkdir(join(folder, 'e1'));
    await writeFile(join(folder, 'e1', 'cert.key'), 'foreign');
    await assert.rejects(write(0, { electors: many }), { message });
    await assert.rejects(write(0, { electors: many.slice(1) }), /would be overwritten/);
  });

  it('can be written into existing empty folders, such as new volumes', async () => {
    for (const name of [...holders, 'elector-3', 'etcd-1', 'authority']) {
      await mkdir(join(folder, name));
    }
    await write();
    assert.equal(parseTrustedKeys(await read('node', 'trusted-keys.pem')).length, electors.length);
    assert.deepEqual(await readdir(join(folder, 'elector-3')), []);
  });

  it('keep their CA, and expire with it if a longer validity is requested', async () => {
    await copyWritten();
    const written = await write(validForMs, { validForMs: 100 * validForMs });
    assert.ok(written.includes('node/cert.pem') && !written.includes('node/ca.pem'));
    const authority = await certificate('node', 'ca.pem');
    assert.equal((await certificate('node', 'cert.pem')).validTo, authority.validTo);
  });

  it('are left unchanged if a CA is missing or damaged, or a signing key is damaged', async () => {
    await copyWritten();
    const refuses = async (path: string, content: string, message: RegExp) => {
      const whole = await read(path);
      await writeFile(join(folder, path), content);
      const before = await snapshot();
      await assert.rejects(write(), { code: 'BAD_CONFIGURATION', message });
      assert.deepEqual(await snapshot(), before);
      await writeFile(join(folder, path), whole);
    };
    for (const path of ['authority/herald.key', 'authority/etcd.key']) {
      await refuses(path, '', /\.key is missing, but .* has certificates; put it back/);
      await refuses(path, (await read(path)).slice(0, -100), /\.key is damaged .*; put a copy/);
    }
    await refuses(
      'elector-1/signing.key',
      'no key',
      /elector-1\/signing\.key holds nothing in PEM/,
    );
    assert.deepEqual(await write(), []);
  });

  it('are refused on macOS if two folders would differ only in case', async (t) => {
    const { platform } = process;
    t.after(() => Object.defineProperty(process, 'platform', { value: platform }));
    Object.defineProperty(process, 'platform', { value: 'darwin' });
    for (const name of ['Node', 'Authority', 'Elector-1'])
      await assert.rejects(write(0, { etcd: [name] }), { message: /is already taken/ });
    assert.deepEqual(await readdir(folder), []);
  });

  it('are completed by the next run after an interrupted one', async () => {
    await copyWritten();
    for (const name of [...holders, 'etcd-1']) await rm(join(folder, name), { recursive: true });
    await rm(join(folder, 'authority', 'etcd.key'));
    await write();
    assert.equal((await keeper('elector-1')).identity.name, 'elector-1');
  });
});

/** The content of every file, by its path. */
async function snapshot(): Promise<ReadonlyMap<string, string>> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((e) => join(e.parentPath, e.name));
  return new Map(
    await Promise.all(paths.map(async (path) => [path, await readFile(path, 'utf8')] as const)),
  );
}

describe('herald certs', () => {
  const home = process.cwd();
  beforeEach(() => {
    process.chdir(folder);
  });
  afterEach(() => {
    process.chdir(home);
  });
  const run = (...args: string[]) =>
    runHere(heraldWith(certsCommand), ['certs', '--elector', 'a', ...args]);

  it('prints the holder of each folder, and whether it was made, renewed or kept', async () => {
    const first = await run('--cluster', 'demo');
    assert.deepEqual([first.exit, first.stderr], [0, '']);
    assert.deepEqual(first.stdout.split('\n'), [
      'keys/a          made     for elector a: herald elector --keys keys/a …',
      'keys/node       made     for every node: herald node --keys keys/node …',
      'keys/client     made     for every client: herald leader --keys keys/client …',
      'keys/operator   made     for operators: herald step-down --keys keys/operator …',
      'keys/authority  made     keep it secret, because it issues certificates',
    ]);
    const { stdout } = await run('--cluster', 'demo', '--elector', 'b');
    const outcomes = stdout
      .trim()
      .split('\n')
      .map((line) => line.split(/\s+/, 2).join(' '));
    assert.deepEqual(outcomes, [
      'keys/a renewed',
      'keys/b made',
      'keys/node renewed',
      'keys/client renewed',
      'keys/operator renewed',
      'keys/authority kept',
    ]);
  });

  it('reports a renewed CA, and the signing keys that the folders trust', async () => {
    const keys = { folder: join(folder, 'keys'), cluster, electors, etcd: [], validForMs };
    await writeClusterKeys({ ...keys, nowMs: Date.UTC(2020, 0, 1) });
    const { exit, stderr } = await run('--cluster', 'demo');
    assert.equal(exit, 0);
    assert.match(
      stderr,
      /authority was at the end of its life .* copy every folder again.* etcd .* restart/,
    );
    const { keyId } = parseSigningKey(await readFile('keys/elector-1/signing.key', 'utf8'));
    assert.ok(stderr.includes(`${keyId}  keys/elector-1/signing.key`));
    assert.match(stderr, /Otherwise the old key returns/);
  });

  it('leaves the keys of another cluster alone', async () => {
    await run('--cluster', 'prod');
    const before = await snapshot();
    const refused = await run('--cluster', 'prdo');
    assert.deepEqual([refused.exit, refused.stdout], [2, '']);
    const fix = 'choose another --out, or give --cluster prod';
    assert.equal(refused.stderr, `herald certs: keys belongs to cluster prod; ${fix}`);
    assert.deepEqual(await snapshot(), before);
  });

  it('refuses to overwrite foreign certificates, and reports an --out that is not a folder', async () => {
    const foreign = join(folder, 'keys', 'client', 'cert.key');
    await mkdir(join(folder, 'keys', 'client'), { recursive: true });
    await writeFile(foreign, 'mine');
    assert.match(
      (await run('--cluster', 'demo')).stderr,
      /cert\.key exists, and would be overwritten/,
    );
    assert.deepEqual(await readdir(join(folder, 'keys')), ['client']);
    assert.match(
      (await run('--cluster', 'demo', '--out', foreign)).stderr,
      /--out: .* is not a folder/,
    );
  });

  it('refuses names that cannot be folders, before it writes anything', async () => {
    const refused = await run('--cluster', 'demo', '--elector', 'node', '--etcd', 'b');
    assert.equal(refused.exit, 2);
    assert.match(refused.stderr, /the name node is already taken/);
    assert.equal((await run('--cluster', 'demo', '--etcd', '../etcd')).exit, 2);
    assert.deepEqual(await readdir(folder), []);
  });
});
