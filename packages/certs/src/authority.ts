/**
 * An authority that issues certificates, for trials and tests. Whoever runs Herald in earnest may have one of
 * their own. Certificates are ECDSA P-256, good for both ends of a connection.
 */
import 'reflect-metadata';
import { createPrivateKey, randomBytes, webcrypto, X509Certificate } from 'node:crypto';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  cryptoProvider,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate as Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';

cryptoProvider.set(webcrypto);
const { subtle } = webcrypto;
const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** Clocks differ a little, and a certificate must be good at once. */
const backdatedMs = 60 * 60_000;
const defaultLifetimeMs = 7 * 24 * 3_600_000;

/** A certificate and its private key, PEM. */
export interface IssuedCertificate {
  readonly cert: string;
  readonly key: string;
}

/** When a certificate begins and ends, milliseconds since 1970; default: an hour ago, in a week. */
export interface Lifetime {
  readonly validFromMs?: number;
  readonly expiresAtMs?: number;
}

export interface CertificateRequest extends Lifetime {
  /** Whom it names, e.g. `herald://demo/node/n1`. */
  readonly uris?: readonly string[];
  /** Host names and IPv4 addresses, for callers that look at the address that they have dialled. */
  readonly hosts?: readonly string[];
  /** Default: the first of the above. */
  readonly commonName?: string;
}

export class CertificateAuthority {
  readonly #keys: webcrypto.CryptoKeyPair;
  readonly #certificate: Certificate;

  private constructor(keys: webcrypto.CryptoKeyPair, certificate: Certificate) {
    this.#keys = keys;
    this.#certificate = certificate;
  }

  static async create(
    name = 'Herald throw-away authority',
    lifetime: Lifetime = {},
  ): Promise<CertificateAuthority> {
    const keys = await subtle.generateKey(algorithm, true, ['sign', 'verify']);
    return CertificateAuthority.#selfSigned(keys, new Name([{ CN: [name] }]), lifetime);
  }

  static async #selfSigned(
    keys: webcrypto.CryptoKeyPair,
    name: Name,
    lifetime: Lifetime,
  ): Promise<CertificateAuthority> {
    const certificate = await X509CertificateGenerator.createSelfSigned({
      ...datesOf(lifetime),
      keys,
      signingAlgorithm: algorithm,
      name,
      serialNumber: newSerialNumber(),
      extensions: [
        new BasicConstraintsExtension(true, 0, true),
        new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
        await SubjectKeyIdentifierExtension.create(keys.publicKey),
      ],
    });
    return new CertificateAuthority(keys, certificate);
  }

  /** The authority that this certificate and key are of. Throws when they do not belong together. */
  static async restore({ cert, key }: IssuedCertificate): Promise<CertificateAuthority> {
    const found = new X509Certificate(cert);
    if (!found.checkPrivateKey(createPrivateKey(key))) {
      throw new Error('the key belongs to another certificate');
    }
    const spki = found.publicKey.export({ format: 'der', type: 'spki' });
    const pkcs8 = PemConverter.decodeFirst(key);
    const publicKey = await subtle.importKey('spki', spki, algorithm, true, ['verify']);
    const privateKey = await subtle.importKey('pkcs8', pkcs8, algorithm, true, ['sign']);
    return new CertificateAuthority({ publicKey, privateKey }, new Certificate(cert));
  }

  /** The same name and key with other dates. Both certificates verify everything that either has issued. */
  renewed(lifetime: Lifetime): Promise<CertificateAuthority> {
    return CertificateAuthority.#selfSigned(this.#keys, this.#certificate.subjectName, lifetime);
  }

  /** Its own certificate, PEM: what others trust. */
  get ca(): string {
    return `${this.#certificate.toString('pem')}\n`;
  }

  /** Its private key, PEM: whoever has it can issue anything. */
  exportKey(): Promise<string> {
    return toPem(this.#keys.privateKey);
  }

  async issue(request: CertificateRequest): Promise<IssuedCertificate> {
    const keys = await subtle.generateKey(algorithm, true, ['sign', 'verify']);
    const { uris = [], hosts = [] } = request;
    const names = [
      ...uris.map((value) => ({ type: 'url', value }) as const),
      ...hosts.map((value) => ({ type: isAddress(value) ? 'ip' : 'dns', value }) as const),
    ];
    const certificate = await X509CertificateGenerator.create({
      ...datesOf(request),
      signingAlgorithm: algorithm,
      subject: [{ CN: [commonNameOf(request)] }],
      issuer: this.#certificate.subject,
      serialNumber: newSerialNumber(),
      publicKey: keys.publicKey,
      signingKey: this.#keys.privateKey,
      extensions: [
        ...(names.length === 0 ? [] : [new SubjectAlternativeNameExtension(names)]),
        new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
        new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
        // Tells authorities of one name apart: while one replaces another, both are trusted.
        await AuthorityKeyIdentifierExtension.create(this.#keys.publicKey),
      ],
    });
    return { cert: `${certificate.toString('pem')}\n`, key: await toPem(keys.privateKey) };
  }
}

/** Whether `cert` says of its holder what one that was issued for `request` would say. */
export function isNamedAs(cert: X509Certificate, request: CertificateRequest): boolean {
  const { uris = [], hosts = [] } = request;
  const names = [
    ...uris.map((uri) => `URI:${uri}`),
    ...hosts.map((host) => `${isAddress(host) ? 'IP Address' : 'DNS'}:${host}`),
  ];
  const isNamed = (cert.subjectAltName ?? '') === names.join(', ');
  return isNamed && cert.subject === `CN=${commonNameOf(request)}`;
}

/** At most 64 characters, by the standard. */
function commonNameOf({ commonName, uris, hosts }: CertificateRequest): string {
  return (commonName ?? uris?.[0] ?? hosts?.[0] ?? 'nobody').slice(-64);
}

async function toPem(privateKey: webcrypto.CryptoKey): Promise<string> {
  const key = await subtle.exportKey('pkcs8', privateKey);
  return `${PemConverter.encode(key, 'PRIVATE KEY')}\n`;
}

/** Positive, and never twice the same. */
function newSerialNumber(): string {
  return `01${randomBytes(15).toString('hex')}`;
}

function datesOf({ validFromMs, expiresAtMs }: Lifetime) {
  // Certificates are dated by the wall clock.
  // eslint-disable-next-line no-restricted-properties
  const nowMs = Date.now();
  return {
    notBefore: new Date(validFromMs ?? nowMs - backdatedMs),
    notAfter: new Date(expiresAtMs ?? nowMs + defaultLifetimeMs),
  };
}

function isAddress(host: string): boolean {
  return /^[0-9.]+$/.test(host);
}
