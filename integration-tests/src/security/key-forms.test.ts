/**
 * P10: the formats in which people and tools save keys and certificates. An unambiguous file is accepted and passed to
 * OpenSSL. Any other is refused with the file, the cause and the remedy.
 *
 * Accepted:
 * - PEM with other line ends, indented, quoted, or with a literal `\n` for each line break.
 * - UTF-8 with a byte order mark, Base64 of a whole PEM file, and DER.
 * - Several PEM blocks in any order, so `cert.pem` and `cert.key` can be the same. Of two certificates for one key, the
 *   valid one is used.
 *
 * Refused:
 * - UTF-16, a key with a passphrase, PKCS#12, PKCS#7, and a file that is empty, incomplete or too large.
 * - A certificate that does not match its key, is not valid now, or does not have exactly one `herald://` URI.
 * - An issuer that is not in `ca.pem`, is not valid now, or lacks `CA:TRUE` and `keyCertSign`.
 * - A private key in `trusted-keys.pem`, because every member and client gets that file.
 * - A `signing.key` that has several keys, or whose public key is not in `trusted-keys.pem`.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { runInNewContext } from 'node:vm';
import { CertificateAuthority } from '@herald/certs';
import { openKeyFiles } from '@herald/program';
import { temporaryFolder } from '@herald/testbed';
import {
  checkEtcdMaterial,
  generateKeyPair,
  keyFileNames,
  KeyFiles,
  keyPathsIn,
  openCredentials,
  partyPathsIn,
  TlsKeeper,
  type KeyFile,
  type TlsMaterial,
} from '@herald/wire';
import { ask, materialOf, startMember, unchecked, uriOf } from '../test-support/tls-party.ts';

type Saved = string | Buffer;

let root: string;
let authority: CertificateAuthority;
let foreign: CertificateAuthority;
let good: Record<'ca' | 'cert' | 'key' | 'trustedKeys' | 'signingKey', string>;

before(async () => {
  root = (await temporaryFolder('herald-forms')).path;
  [authority, foreign] = await Promise.all([
    CertificateAuthority.create('ours'),
    CertificateAuthority.create('theirs'),
  ]);
  const { signingKey, trustedKey: trustedKeys } = generateKeyPair();
  good = { ...(await materialOf(authority, uriOf('elector', 'a'))), signingKey, trustedKeys };
});

/** Reads a valid folder in which one file is replaced by `saved`. */
function open(file: KeyFile, saved: Saved): KeyFiles {
  using opened = follow(file, saved);
  return opened;
}

/** Like `open`, but the folder is reloaded until the result is disposed of. */
function follow(file: KeyFile, saved: Saved): KeyFiles {
  const files: Partial<Record<KeyFile, Saved>> = { ...good, [file]: saved };
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(join(root, keyFileNames[name as KeyFile]), content);
  }
  return new KeyFiles({ party: partyPathsIn(keyPathsIn(root), root) });
}

/** The changes that editors, shells and tools make to PEM text. */
const savings: Readonly<Record<string, (pem: string) => Saved>> = {
  'line ends of Windows': (pem) => pem.replaceAll('\n', '\r\n'),
  'line ends of old Macs': (pem) => pem.replaceAll('\n', '\r'),
  'no line end at the end': (pem) => pem.trimEnd(),
  'blank lines': (pem) => `\n \n${pem.replaceAll('\n', '\n\n')}\n`,
  'spaces at the ends of lines': (pem) => pem.replaceAll('\n', ' \n'),
  'indented, as in YAML': (pem) => pem.replaceAll(/^/gm, '    '),
  'in quotes': (pem) => `"${pem}"`,
  'line ends written out, as in JSON': (pem) => JSON.stringify(pem),
  'on one line': (pem) => pem.replaceAll('\n', ' '),
  'with text around it, in Latin-1': (pem) => Buffer.from(`Büro\n${pem}Ende: ß`, 'latin1'),
  'in UTF-8 with a byte order mark': (pem) => `\ufeff${pem}`,
  'in Base64 once more, as Kubernetes shows it': (pem) => Buffer.from(pem).toString('base64'),
};

describe('P10: a file of keys', () => {
  for (const [how, save] of Object.entries(savings)) {
    it(`is read: ${how}`, () => {
      for (const file of ['ca', 'cert', 'key', 'trustedKeys', 'signingKey'] as const) {
        const { signer, tls, trust } = open(file, save(good[file]));
        const { ca, cert, key } = good;
        assert.deepEqual(tls?.material, { ca, cert, key }, file);
        assert.deepEqual(trust?.keyIds, [signer?.keyId], file);
      }
    });
  }

  it('is refused in UTF-16, with the remedy', () => {
    for (const file of ['ca', 'cert', 'key', 'trustedKeys', 'signingKey'] as const) {
      for (const mark of ['\ufeff', '']) {
        const saved = Buffer.from(mark + good[file], 'utf16le');
        assert.throws(() => open(file, saved), /\.(pem|key) is binary.*save UTF-16 as UTF-8/);
      }
    }
  });

  it('is read from bytes of another realm, as Jest has them', () => {
    const bytes = [...Buffer.from(good.trustedKeys)];
    const trustedKeys = runInNewContext('Uint8Array.from(bytes)', { bytes }) as string;
    const { ca, cert, key } = good;
    const options = { tls: { ca, cert, key }, trustedKeys };
    assert.ok(openCredentials(options, { keys: ['tls', 'trustedKeys'] }).trust);
  });

  it('is read in DER', () => {
    const { ca, cert, key, signingKey } = good;
    const private_ = (pem: string, type: 'pkcs8' | 'sec1'): Buffer =>
      createPrivateKey(pem).export({ format: 'der', type });
    for (const [file, der] of [
      ['ca', new X509Certificate(ca).raw],
      ['cert', new X509Certificate(cert).raw],
      ['key', private_(key, 'pkcs8')],
      ['key', private_(key, 'sec1')],
      ['signingKey', private_(signingKey, 'pkcs8')],
    ] as const) {
      assert.deepEqual(open(file, der).tls?.material, { ca, cert, key }, file);
    }
  });

  it('is read even if it holds other blocks too, in any order', () => {
    const { ca, cert, key } = good;
    const chain = { ca, cert: cert + ca, key };
    for (const [file, saved, material] of [
      ['ca', foreign.ca.trimEnd() + ca, { ca: foreign.ca + ca, cert, key }],
      ['cert', cert.trimEnd() + ca, chain],
      ['cert', ca + cert, chain],
      ['cert', key + cert, { ca, cert, key }],
      ['key', cert + key, { ca, cert, key }],
      ['key', good.signingKey + key, { ca, cert, key }],
    ] as const) {
      assert.deepEqual(open(file, saved).tls?.material, material);
    }
  });

  it('is refused with the file, the cause and the remedy', async () => {
    const { ca, cert, key, signingKey, trustedKeys } = good;
    const other = await materialOf(authority, uriOf('elector', 'a'));
    const options = {
      format: 'pem',
      type: 'pkcs8',
      cipher: 'aes-256-cbc',
      passphrase: 'x',
    } as const;
    const encrypted = createPrivateKey(key).export(options);
    const legacy =
      '-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,0\n\nAAAA\n-----END EC PRIVATE KEY-----';
    const nobody = (await authority.issue({ hosts: ['a'] })) as Pick<TlsMaterial, 'cert' | 'key'>;
    const twoInDer = Buffer.concat([
      new X509Certificate(ca).raw,
      new X509Certificate(foreign.ca).raw,
    ]);
    const expired = await CertificateAuthority.create('ours', { expiresAtMs: Date.now() - 1_000 });
    const one = (): Promise<CertificateAuthority> => CertificateAuthority.create('one of many');
    const many = (await Promise.all(Array.from({ length: 65 }, one))).map(({ ca }) => ca).join('');
    const cases: readonly (readonly [KeyFile, Saved, RegExp])[] = [
      ['ca', '', /ca\.pem is empty; it must hold certificates in PEM$/],
      ['ca', ' \n', /ca\.pem is empty;/],
      ['ca', 'ca.crt', /ca\.pem holds nothing in PEM; it must hold certificates/],
      ['ca', twoInDer, /ca\.pem is binary, but is not a single certificate or a single key/],
      ['ca', key, /ca\.pem holds PRIVATE KEY; it must hold certificates/],
      ['ca', ca.slice(0, -20), /ca\.pem holds a PEM block without its end; copy it again/],
      [
        'ca',
        ca.replace(/\n.{8}/, '\n????????'),
        /ca\.pem holds a certificate that cannot be read, number 1/,
      ],
      ['ca', many, /ca\.pem holds 65 certificates, and 64 at most/],
      [
        'ca',
        foreign.ca,
        /cert\.pem was signed by "CN=ours", which is not among the trusted authorities/,
      ],
      ['cert', other.cert, /cert\.key belongs to another certificate; replace both together/],
      ['key', other.key, /cert\.key belongs to another certificate; replace both together/],
      ['key', encrypted, /cert\.key is encrypted; write it without its passphrase: openssl pkey/],
      ['key', legacy, /cert\.key is encrypted; write it without/],
      ['key', cert, /cert\.key holds CERTIFICATE; it must hold a private key/],
      [
        'trustedKeys',
        signingKey,
        /trusted-keys\.pem holds a private key, which electors alone may have/,
      ],
      ['trustedKeys', cert, /trusted-keys\.pem holds CERTIFICATE; it must hold the public keys/],
      ['signingKey', trustedKeys, /signing\.key holds PUBLIC KEY; it must hold a private key/],
      ['signingKey', key, /signing\.key holds a key of type ec, not Ed25519; make a pair with/],
      [
        'signingKey',
        generateKeyPair().signingKey,
        /signing\.key holds the key \w+, which is not among the trusted/,
      ],
    ];
    for (const [file, saved, message] of cases) {
      assert.throws(
        () => open(file, saved),
        (error: Error) => {
          assert.match(error.message, message);
          // The message begins with the file.
          assert.ok(error.message.startsWith(root), error.message);
          assert.ok(!error.message.includes(key.split('\n')[1] ?? ''));
          return true;
        },
      );
    }
    assert.throws(
      () => new TlsKeeper({ ca, ...nobody }),
      /^WireError: cert: has no Herald identity: /,
    );
    const late = await expired.issue({ uris: [uriOf('elector')] });
    assert.throws(
      () => new TlsKeeper({ ca: expired.ca, ...late }),
      /ca: holds "CN=ours", which expired on/,
    );
  });

  it('is reloaded by a running member, which then accepts the CAs in it and dials other members', async () => {
    const { ca, cert } = good;
    using keys = follow('ca', ca);
    const { tls } = keys;
    assert.ok(tls !== undefined);
    await using member = await startMember('a', 'elector', tls);
    // This is how `cat` joins files if the first has no final newline.
    writeFileSync(join(root, 'ca.pem'), foreign.ca.trimEnd() + ca);
    writeFileSync(join(root, 'cert.pem'), cert.trimEnd() + ca);
    await keys.reload();
    for (const each of [authority, foreign]) {
      const other = new TlsKeeper({
        ...(await materialOf(each, uriOf('node', 'b'))),
        ca: ca + foreign.ca,
      });
      assert.equal(await ask(member.address, other.channel('member')), 'ok');
      await using b = await startMember('b', 'node', other);
      assert.equal(await ask(b.address, tls.channel('member')), 'ok');
    }
  });

  it('causes an error if it is briefly missing, and never a fallback to plain text', async () => {
    using keys = follow('ca', good.ca);
    assert.ok(keys.tls !== undefined);
    const single = { tlsCa: undefined, tlsCert: undefined, tlsKey: undefined };
    rmSync(join(root, 'cert.pem'));
    assert.throws(
      () => openKeyFiles({ keys: root, insecure: false, trustedKeys: undefined, ...single }),
      { code: 'DEPENDENCY_UNAVAILABLE', message: /has no cert\.pem; give a folder written by/ },
    );
    await keys.reload();
    assert.equal(keys.tls.material.cert, good.cert);
  });

  it('may hold the password for etcd, as Windows saves it', () => {
    const path = join(root, 'password');
    const passwordIn = (saved: Saved): string | undefined => {
      writeFileSync(path, saved);
      using keys = new KeyFiles({ etcd: { password: path } });
      return keys.etcd.password;
    };
    const password = ' "geheim für alle" ';
    for (const saved of [
      ...[password, `${password}\n`, `\r\n${password}\r\n`, `\ufeff${password}\r\n`],
      `${password}\n  \n`,
    ]) {
      assert.equal(passwordIn(saved), password);
    }
    assert.equal(passwordIn('  \n'), '  ');
    const refusals: readonly (readonly [Saved, string])[] = [
      ['\r\n', 'is empty'],
      ['one\ntwo', 'holds several lines'],
      [Buffer.from(password, 'latin1'), 'is in another encoding, such as UTF-16'],
      [Buffer.from('secret\r\n', 'utf16le'), 'is in another encoding, such as UTF-16'],
    ];
    for (const [saved, cause] of refusals) {
      const message = `${path} ${cause}; it must hold one line of text in UTF-8`;
      assert.throws(() => passwordIn(saved), { message });
    }
  });

  it('may hold an intermediate CA, which is trusted at both ends and for etcd', async () => {
    const { above, ca, leaf } = intermediate(uriOf('node'), 'between');
    const tls = new TlsKeeper({ ca, ...leaf });
    await using node = await startMember('n', 'node', tls);
    assert.equal(await ask(node.address, tls.channel('member')), 'ok');
    // A peer that trusts only the root CA is sent the intermediate certificate.
    const client = new TlsKeeper({ ca: above, cert: leaf.cert + ca, key: leaf.key });
    assert.equal(await ask(node.address, client.channel('member')), 'ok');
    const etcd = unchecked({ ca: checkEtcdMaterial({ ca }).ca ?? '', ...leaf });
    assert.equal(await ask(node.address, etcd), 'ok');
    const none = intermediate(uriOf('node'), 'between', 'basicConstraints=CA:FALSE');
    assert.throws(
      () => new TlsKeeper({ ca: none.ca, ...none.leaf }),
      /ca: holds "CN=between", which is not a CA certificate; issue it with basicConstraints=CA:TRUE/,
    );
  });

  it('may hold a CA whose new key is signed by its old key', async () => {
    const { ca, leaf } = intermediate(uriOf('node'), 'above');
    const tls = new TlsKeeper({ ca, ...leaf });
    await using node = await startMember('n', 'node', tls);
    assert.equal(await ask(node.address, tls.channel('member')), 'ok');
  });

  it('may have a renewed certificate beside the old one of the same key', () => {
    const ca = issue('first', { extensions: isAuthority, days: 9 });
    const extensions = `subjectAltName=URI:${uriOf('node')}`;
    const old = issue('leaf', { by: 'first', extensions });
    const { cert } = issue('leaf', { by: 'first', extensions, days: 9, keepsKey: true });
    const inTwoDays = (): number => Date.now() + 2 * 86_400_000;
    const tls = new TlsKeeper({ ca: ca.cert, cert: old.cert + cert, key: old.key }, inTwoDays);
    assert.equal(tls.material.cert, cert + old.cert);
  });
});

const isAuthority = `basicConstraints=critical,CA:TRUE
keyUsage=critical,keyCertSign
subjectKeyIdentifier=hash
authorityKeyIdentifier=keyid`;

interface Issue {
  readonly extensions: string;
  /** The name of the issuer. Default: self-signed. */
  readonly by?: string;
  readonly subject?: string;
  readonly days?: number;
  /** Reuses the existing key. Default: a new key is made. */
  readonly keepsKey?: boolean;
}

/** A certificate by openssl, whose files are called `name`. */
function issue(name: string, { extensions, by, days = 1, keepsKey, subject = name }: Issue) {
  const openssl = (command: string): void => {
    execFileSync('openssl', command.split(' '), { cwd: root, stdio: 'pipe' });
  };
  const read = (file: string): string => readFileSync(join(root, file), 'utf8');
  if (keepsKey !== true) {
    // Not `genpkey`, because that of LibreSSL spells out the curve's parameters, which TLS rejects.
    openssl(`ecparam -name prime256v1 -genkey -noout -out ${name}.key`);
  }
  openssl(`req -new -key ${name}.key -subj /CN=${subject} -out ${name}.csr`);
  writeFileSync(join(root, `${name}.ext`), extensions);
  const signer = by === undefined ? `-signkey ${name}.key` : `-CA ${by}.pem -CAkey ${by}.key`;
  openssl(
    `x509 -req -sha256 -days ${days} -in ${name}.csr -extfile ${name}.ext ${signer} -set_serial 7 -out ${name}.pem`,
  );
  return { cert: read(`${name}.pem`), key: read(`${name}.key`) };
}

/** A root CA, an intermediate CA called `subject`, and a certificate that the intermediate has signed. */
function intermediate(uri: string, subject: string, extensions = isAuthority) {
  const { cert: above } = issue('above', { extensions: isAuthority });
  const { cert: ca } = issue('second', { by: 'above', subject, extensions });
  const usage = 'extendedKeyUsage=serverAuth,clientAuth';
  const leaf = issue('leaf', { by: 'second', extensions: `subjectAltName=URI:${uri}\n${usage}` });
  return { above, ca, leaf };
}
