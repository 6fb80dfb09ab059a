/**
 * Decides whether a certificate, its key and the authorities are fit for use, before anything listens or dials with
 * them: what is wrong is said here once, with the fix, and not by every handshake. What comes out is made of the very
 * certificates that were checked, and OpenSSL has taken it.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { SecureContext, SecureContextOptions } from 'node:tls';
import { messageOf } from '@herald/core';
import { WireError } from '../errors.ts';
import { blockOf, missingIn, pemBlocks, privateKeysIn } from '../pem.ts';
import type { Pem } from '../pem.ts';
import { readIdentity } from './peer-identity.ts';
import type { PeerIdentity } from './peer-identity.ts';

/** What one end shows and trusts, as PEM texts. */
export interface TlsMaterial {
  /** Certificates of the trusted CAs; several during a rotation. */
  readonly ca: string;
  /** This process's certificate, followed by any intermediate certificates. */
  readonly cert: string;
  /** The private key of `cert`, without a passphrase. */
  readonly key: string;
}

export interface CheckedMaterial {
  readonly material: TlsMaterial;
  readonly identity: PeerIdentity;
  /** When the own certificate ends, in milliseconds since 1970. */
  readonly expiresAtMs: number;
  /** For servers, which make contexts of their own. */
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
}

/** What is shown to etcd, and trusted of it, as PEM texts. */
export type EtcdMaterial = { readonly [Part in keyof TlsMaterial]?: string | undefined };

/** Milliseconds since 1970. */
export type WallClock = () => number;

// Certificates are dated by the wall clock; nothing of the protocol is.
// eslint-disable-next-line no-restricted-properties
export const wallClock: WallClock = () => Date.now();

/** All parties are Herald's own, so that nothing older than TLS 1.3 has to be spoken. */
const minVersion = 'TLSv1.3';
/** Authorities in one file, and certificates in one chain: each costs time in every handshake. */
export const certificatesMax = 64;
/** Links from a certificate to its authority; real ones have two or three. */
const chainLengthMax = 8;

/**
 * @param nowMs The wall clock, milliseconds since 1970: certificates are dated by it.
 * @throws WireError `INVALID_VALUE` with the field `ca`, `cert` or `key`; it never quotes the key.
 */
export function checkTlsMaterial(material: TlsMaterial, nowMs: number): CheckedMaterial {
  const authorities = certificatesIn('ca', material.ca);
  const { chain, key } = pairIn(material, nowMs);
  for (const [field, { length }] of [
    ['ca', authorities],
    ['cert', chain],
  ] as const) {
    if (length > certificatesMax) {
      throw invalid(field, `holds ${length} certificates, and ${certificatesMax} at most are read`);
    }
  }
  const [own] = chain;
  const trouble = datesTrouble(own, nowMs);
  if (trouble !== undefined) throw invalid('cert', trouble);
  checkChain(chain, authorities, nowMs);
  const reading = readIdentity(own.subjectAltName);
  if (reading.kind === 'refused') {
    throw invalid(
      'cert',
      `names no party: ${reading.detail}; issue it with one, see docs/CERTIFICATES.md`,
    );
  }
  const options = { ca: anchorsOf(authorities), cert: textOf(chain), key, minVersion } as const;
  return {
    material: { ca: textOf(authorities), cert: options.cert, key },
    identity: reading.identity,
    expiresAtMs: Date.parse(own.validTo),
    options,
    context: contextOf(options),
  };
}

/**
 * The same for etcd, which judges by itself whether a certificate is good for it.
 *
 * @throws WireError `INVALID_VALUE` with the field `ca`, `cert` or `key`.
 */
export function checkEtcdMaterial({ ca, cert, key }: EtcdMaterial): EtcdMaterial {
  const own =
    cert === undefined || key === undefined ? undefined : pairIn({ cert, key }, wallClock());
  const checked = {
    ...(ca !== undefined && { ca: anchorsOf(certificatesIn('ca', ca)) }),
    ...(own !== undefined && { cert: textOf(own.chain), key: own.key }),
  };
  if (ca !== undefined || own !== undefined) contextOf(checked);
  return checked;
}

/** All certificates in a PEM text, at least one. Keys beside them are passed over. */
export function certificatesIn(field: string, pem: Pem): readonly X509Certificate[] {
  const blocks = pemBlocks(field, pem);
  const found = blocks.filter(({ label }) => /^((X509|TRUSTED) )?CERTIFICATE$/.test(label));
  if (found.length === 0) throw missingIn(field, pem, blocks, 'certificates in PEM');
  return found.map(({ text }, index) => {
    try {
      return new X509Certificate(text);
    } catch (cause) {
      throw invalid(field, `holds a certificate that cannot be read, number ${index + 1}`, cause);
    }
  });
}

type Chain = readonly [X509Certificate, ...X509Certificate[]];

/**
 * The private key, and the certificates with the one that it belongs to as the first, in whatever order they were. A
 * renewed certificate can stand beside the old one of the same key: the one that counts now is taken.
 */
function pairIn(
  { cert, key }: Pick<TlsMaterial, 'cert' | 'key'>,
  nowMs: number,
): { readonly chain: Chain; readonly key: string } {
  const certificates = certificatesIn('cert', cert);
  for (const { text } of privateKeysIn('key', key)) {
    const privateKey = parsedKey(text);
    const fitting = certificates.filter((each) => each.checkPrivateKey(privateKey));
    const own = fitting.find((each) => datesTrouble(each, nowMs) === undefined) ?? fitting[0];
    if (own === undefined) continue;
    return { chain: [own, ...certificates.filter((each) => each !== own)], key: text };
  }
  throw invalid('key', 'belongs to another certificate; replace both together');
}

function parsedKey(text: string) {
  try {
    return createPrivateKey(text);
  } catch {
    // The cause is not kept: what a library says of a secret is not ours to vouch for.
    throw invalid('key', 'holds a private key that cannot be read; copy it again');
  }
}

/** Why a certificate does not count now. */
function datesTrouble({ validFrom, validTo }: X509Certificate, nowMs: number): string | undefined {
  if (Date.parse(validTo) <= nowMs)
    return `expired on ${validTo}; issue a new one, or set the clock`;
  if (Date.parse(validFrom) <= nowMs) return undefined;
  return `is not valid before ${validFrom}; set the clock, or wait`;
}

/**
 * Follows the signatures from the own certificate to an authority, as whoever is shown it does. One that the own
 * authorities do not vouch for would be refused by everybody else as well.
 */
function checkChain(chain: Chain, authorities: readonly X509Certificate[], nowMs: number): void {
  let [subject] = chain;
  for (let length = 0; length < chainLengthMax; length++) {
    const authority = issuerOf(subject, authorities, nowMs);
    const issuer = authority ?? issuerOf(subject, chain, nowMs);
    if (issuer === undefined || (issuer === subject && authority === undefined)) break;
    const trouble = issuer.raw.equals(subject.raw) ? undefined : issuerTrouble(issuer, nowMs);
    if (trouble !== undefined) {
      const field = authority === undefined ? 'cert' : 'ca';
      throw invalid(field, `holds "${oneLine(issuer.subject)}", which ${trouble}`);
    }
    if (authority !== undefined) return;
    subject = issuer;
  }
  const issuer = `"${oneLine(subject.issuer)}"`;
  throw invalid(
    'cert',
    `was signed by ${issuer}, which is not among the trusted authorities; add the certificate of ${issuer} to them, or ` +
      'append it here if one of them has signed it',
  );
}

/** Who signed `subject`; of several with that name and key one that counts now, while one replaces the other. */
function issuerOf(
  subject: X509Certificate,
  among: readonly X509Certificate[],
  nowMs: number,
): X509Certificate | undefined {
  const issuers = among.filter(
    (other) => subject.checkIssued(other) && subject.verify(other.publicKey),
  );
  return issuers.find((each) => issuerTrouble(each, nowMs) === undefined) ?? issuers[0];
}

/** The extension by which a certificate says whether it is an authority's. */
const basicConstraints = Buffer.from('0603551d13', 'hex');

/** Why nobody accepts what this one has signed. OpenSSL takes a root that does not say whether it is an authority. */
function issuerTrouble(issuer: X509Certificate, nowMs: number): string | undefined {
  const isAuthority = issuer.ca || (isRoot(issuer) && !issuer.raw.includes(basicConstraints));
  return isAuthority
    ? datesTrouble(issuer, nowMs)
    : 'is no authority; issue it with basicConstraints=CA:TRUE and keyUsage=keyCertSign';
}

/** Whether it has signed itself. While one key replaces another, a certificate with the same name can be signed by the old one. */
function isRoot(certificate: X509Certificate): boolean {
  return certificate.checkIssued(certificate) && certificate.verify(certificate.publicKey);
}

/** Trusted for servers and clients: what `openssl x509 -addtrust serverAuth -addtrust clientAuth` appends. */
const trustedForTls = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

/**
 * Authorities for OpenSSL. It takes a certificate that another one has signed for an authority only if it can follow
 * the signatures to a root, or if the certificate itself is marked as trusted. Node has an option for that,
 * `allowPartialTrustChain`, which its servers do not pass on.
 */
function anchorsOf(authorities: readonly X509Certificate[]): string {
  const marked = (der: Buffer): string =>
    blockOf('TRUSTED CERTIFICATE', Buffer.concat([der, trustedForTls]).toString('base64'));
  return authorities.map((each) => (isRoot(each) ? each.toString() : marked(each.raw))).join('');
}

function textOf(certificates: readonly X509Certificate[]): string {
  return certificates.map(String).join('');
}

function contextOf(options: SecureContextOptions): SecureContext {
  try {
    return createSecureContext(options);
  } catch (cause) {
    const reason = messageOf(cause);
    throw invalid('cert', `cannot be used: OpenSSL says "${reason}"; issue another one`, cause);
  }
}

function oneLine(name: string): string {
  return name.replaceAll('\n', ', ');
}

function invalid(field: string, rule: string, cause?: unknown): WireError {
  return new WireError('INVALID_VALUE', field, rule, cause);
}
