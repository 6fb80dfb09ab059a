import assert from 'node:assert/strict';
import { createHash, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { describe, it } from 'node:test';
import { WireError } from '../base/errors.ts';
import {
  generateKeyPair,
  keyIdOf,
  parseSigningKey,
  parseTrustedKeys,
  trustedKeysMax,
} from './keys.ts';

const pair = generateKeyPair();
const other = generateKeyPair();

/** Returns the error message for an invalid key, which must not contain any part of the key. */
function refusalOf(parse: (pem: string) => unknown, pem: string, code: string): string {
  try {
    parse(pem);
  } catch (error) {
    assert.ok(error instanceof WireError, String(error));
    assert.equal(error.code, code, error.message);
    const isTold = pem.split('\n').some((line) => line.length > 40 && error.message.includes(line));
    assert.ok(!isTold, error.message);
    return error.message;
  }
  assert.fail('taken for a good key');
}

describe('a key id', () => {
  it('is the start of the SHA-256 of the raw public key, and the same for both halves', () => {
    const publicKey = createPublicKey(pair.trustedKey);
    // A SubjectPublicKeyInfo of Ed25519 ends in the 32 bytes of the key.
    const raw = publicKey.export({ format: 'der', type: 'spki' }).subarray(-32);
    const expected = createHash('sha256').update(raw).digest('hex').slice(0, 16);
    assert.equal(keyIdOf(publicKey), expected);
    assert.equal(pair.keyId, expected);
    assert.equal(parseSigningKey(pair.signingKey).keyId, expected);
    assert.deepEqual(
      parseTrustedKeys(pair.trustedKey).map(({ keyId }) => keyId),
      [expected],
    );
    assert.notEqual(other.keyId, expected);
  });
});

describe('trusted keys', () => {
  it('are read from one file up to a limit, ignoring duplicates and text between them', () => {
    const text = `old\n${pair.trustedKey}\nnew since May\n${other.trustedKey}${pair.trustedKey}`;
    assert.deepEqual(
      parseTrustedKeys(text).map(({ keyId }) => keyId),
      [pair.keyId, other.keyId],
    );
    const pairs = Array.from({ length: trustedKeysMax + 1 }, generateKeyPair);
    const many = pairs.map(({ trustedKey }) => trustedKey).join('');
    assert.equal(parseTrustedKeys(many.slice(0, -pair.trustedKey.length)).length, trustedKeysMax);
    assert.match(
      refusalOf(parseTrustedKeys, many, 'LIMIT_EXCEEDED'),
      /holds 65 keys, and 64 at most/,
    );
  });

  it('are rejected with a message that names the fix if they are invalid', () => {
    const cases: readonly (readonly [string, string, RegExp])[] = [
      ['', 'INVALID_VALUE', /is empty; it must hold .*; make a pair with: herald keys new/],
      [pair.signingKey, 'INVALID_VALUE', /holds a private key, which electors alone may have/],
      [pair.trustedKey + pair.signingKey, 'INVALID_VALUE', /holds a private key/],
      [pair.trustedKey.slice(0, -10), 'MALFORMED', /without its end/],
      [rsa().publicKey, 'INVALID_VALUE', /holds a key of type rsa, not Ed25519/],
      [
        block('CERTIFICATE', 'AAAA'),
        'INVALID_VALUE',
        /holds CERTIFICATE; it must hold the public keys/,
      ],
      [block('PUBLIC KEY', 'AAAA'), 'MALFORMED', /cannot be read/],
    ];
    for (const [pem, code, message] of cases) {
      assert.match(refusalOf(parseTrustedKeys, pem, code), message);
    }
  });
});

describe('a signing key', () => {
  it('is rejected with a message that names the fix if it is invalid', () => {
    const encrypted = generateKeyPairSync('ed25519').privateKey.export({
      format: 'pem',
      type: 'pkcs8',
      cipher: 'aes-256-cbc',
      passphrase: 'x',
    });
    const cases: readonly (readonly [string, string, RegExp])[] = [
      ['', 'INVALID_VALUE', /is empty; it must hold a private key/],
      [pair.trustedKey, 'INVALID_VALUE', /holds PUBLIC KEY; it must hold a private key/],
      [pair.signingKey + other.signingKey, 'INVALID_VALUE', /holds several private keys/],
      [pair.signingKey.slice(0, -10), 'MALFORMED', /without its end/],
      [encrypted, 'INVALID_VALUE', /is encrypted; write it without its passphrase: openssl/],
      [rsa().privateKey, 'INVALID_VALUE', /holds a key of type rsa, not Ed25519/],
      [block('PRIVATE KEY', 'AAAA'), 'MALFORMED', /cannot be read/],
    ];
    for (const [pem, code, message] of cases) {
      assert.match(refusalOf(parseSigningKey, pem, code), message);
    }
  });
});

function block(label: string, body: string): string {
  return `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n`;
}

function rsa() {
  return generateKeyPairSync('rsa', {
    modulusLength: 512,
    publicKeyEncoding: { format: 'pem', type: 'spki' },
    privateKeyEncoding: { format: 'pem', type: 'pkcs8' },
  });
}
