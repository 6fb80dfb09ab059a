/**
 * A certificate authority (CA) for trials and tests. In production, operators may use a CA of their own. Certificates
 * are ECDSA P-256, and are valid for both servers and clients.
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

/** Certificates are backdated, so that a machine whose clock is behind accepts them at once. */
export const backdatedMs = 60 * 60_000;
const defaultLifetimeMs = 7 * 24 * 3_600_000;

/** A certificate and its private key, PEM. */
export interface IssuedCertificate {
  readonly cert: string;
  readonly key: string;
}

/** When a certificate is valid, in milliseconds since 1970. Default: from an hour ago until a week from now. */
export interface Lifetime {
  readonly validFromMs?: number;
  readonly expiresAtMs?: number;
}

export interface CertificateRequest extends Lifetime {
  /** URIs that identify the holder, such as `herald://demo/node/n1`. */
  readonly uris?: readonly string[];
  /** Host names and IP addresses, for callers that check the certificate against the address that they dialled. */
  readonly hosts?: readonly string[];
  /** Default: the first URI, or else the first host. */
  readonly commonName?: string;
  /** The extended key usages. Default: both. */
  readonly usages?: readonly ('serverAuth' | 'clientAuth')[];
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

  /** Restores a CA from its certificate and private key. Throws if they do not belong together. */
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

  /**
   * Returns a CA with the same name and key, but new dates. The old and the new CA each verify the
   * certificates that the other has issued.
   */
  renewed(lifetime: Lifetime): Promise<CertificateAuthority> {
    return CertificateAuthority.#selfSigned(this.#keys, this.#certificate.subjectName, lifetime);
  }

  /** The CA's own certificate as PEM, for others to trust. */
  get ca(): string {
    return `${this.#certificate.toString('pem')}\n`;
  }

  /** The CA's private key as PEM. Keep it secret, because it can sign any certificate. */
  exportKey(): Promise<string> {
    return toPem(this.#keys.privateKey);
  }

  async issue(request: CertificateRequest): Promise<IssuedCertificate> {
    const keys = await subtle.generateKey(algorithm, true, ['sign', 'verify']);
    const { uris = [], hosts = [], usages = ['serverAuth', 'clientAuth'] } = request;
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
        new ExtendedKeyUsageExtension(usages.map((each) => ExtendedKeyUsage[each])),
        new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
        // The key identifier tells apart CAs that have the same name. Two such CAs are trusted at
        // once while one replaces the other.
        await AuthorityKeyIdentifierExtension.create(this.#keys.publicKey),
      ],
    });
    return { cert: `${certificate.toString('pem')}\n`, key: await toPem(keys.privateKey) };
  }
}

export function isNamedAs(cert: X509Certificate, request: CertificateRequest): boolean {
  const { uris = [], hosts = [] } = request;
  const names = [
    ...uris.map((uri) => `URI:${uri}`),
    ...hosts.map((host) => `${isAddress(host) ? 'IP Address' : 'DNS'}:${asPrinted(host)}`),
  ];
  const isNamed = (cert.subjectAltName ?? '') === names.join(', ');
  return isNamed && cert.subject === `CN=${commonNameOf(request)}`;
}

/** X.509 limits a common name to 64 characters. */
function commonNameOf({ commonName, uris, hosts }: CertificateRequest): string {
  return (commonName ?? uris?.[0] ?? hosts?.[0] ?? 'nobody').slice(-64);
}

async function toPem(privateKey: webcrypto.CryptoKey): Promise<string> {
  const key = await subtle.exportKey('pkcs8', privateKey);
  return `${PemConverter.encode(key, 'PRIVATE KEY')}\n`;
}

/** A serial number must be positive and unique. */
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
  return /^[0-9.]+$/.test(host) || host.includes(':');
}

/** Node prints all eight groups of a certificate's IPv6 address, in capitals. */
function asPrinted(host: string): string {
  if (!host.includes(':')) return host;
  const [head = [], tail = []] = host.split('::').map((half) => half.split(':').filter(Boolean));
  const zeros = Array<string>(8 - head.length - tail.length).fill('0');
  return [...head, ...zeros, ...tail].join(':').toUpperCase();
}
