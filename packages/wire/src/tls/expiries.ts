/**
 * Lists the expiry dates of the certificates that a process relies on.
 *
 * Rule P10.8: A member reports when its certificates and their chains expire, including those for etcd. Any other CA in
 * its files counts only until it has expired, because an old CA that a rotation has left behind is no problem.
 */
import type { X509Certificate } from 'node:crypto';
import type { CertificateExpiry } from '../node-messages.ts';
import { certificatesIn, oneLine, wallClock } from './tls-material.ts';
import type { EtcdMaterial } from './tls-material.ts';

/**
 * Material that has passed `checkTlsMaterial` and `checkEtcdMaterial`, so the process's own
 * certificate comes first.
 */
export interface CertificatesInUse {
  readonly tls?: { readonly material: EtcdMaterial } | undefined;
  readonly etcd?: EtcdMaterial | undefined;
}

/** For each file, the certificate that expires first. */
export function expiriesOf(
  { tls, etcd = {} }: CertificatesInUse,
  nowMs = wallClock(),
): readonly CertificateExpiry[] {
  const [members, forEtcd] = [reliedOn(tls?.material ?? {}, nowMs), reliedOn(etcd, nowMs)];
  const files = [
    ['cert', members.cert],
    ['ca', members.ca],
    ['etcd-cert', forEtcd.cert],
    ['etcd-ca', forEtcd.ca],
  ] as const;
  return files.flatMap(([file, certificates]) =>
    certificates
      .toSorted(byExpiry)
      .slice(0, 1)
      .map((first) => ({
        file,
        subject: subjectOf(first),
        expiresAtMs: expiryOf(first),
        // On the wire, 0 means that the start is not known.
        validFromMs: Math.max(1, Date.parse(first.validFrom)),
      })),
  );
}

function reliedOn({ ca, cert }: EtcdMaterial, nowMs: number) {
  const [own, ...intermediates] = cert === undefined ? [] : certificatesIn('cert', cert);
  const authorities = withoutRenewed(ca === undefined ? [] : certificatesIn('ca', ca));
  const chain = own === undefined ? [] : [own];
  const links = withoutRenewed(intermediates);
  let anchor: X509Certificate | undefined;
  // The loop also visits the issuers that it appends.
  for (const subject of chain) {
    anchor = authorities.find((each) => hasSigned(each, subject));
    if (anchor !== undefined) break;
    const issuer = links.find((each) => !chain.includes(each) && hasSigned(each, subject));
    if (issuer !== undefined) chain.push(issuer);
  }
  const inUse = authorities.filter((each) => each === anchor || expiryOf(each) > nowMs);
  return { cert: chain, ca: inUse.length > 0 ? inUse : authorities.slice(-1) };
}

/**
 * Drops certificates that were renewed: of those with the same name and key, only the one that
 * expires last is kept. The result is ordered by expiry.
 */
function withoutRenewed(certificates: readonly X509Certificate[]): readonly X509Certificate[] {
  return certificates
    .toSorted(byExpiry)
    .filter((each, index, all) =>
      all
        .slice(index + 1)
        .every((later) => later.subject !== each.subject || !keyOf(later).equals(keyOf(each))),
    );
}

/**
 * Keys are compared as bytes. For keys of different kinds, `KeyObject.equals` leaves an error behind
 * in OpenSSL, which Node throws when the program next reads a private key.
 */
function keyOf({ publicKey }: X509Certificate): Buffer {
  return publicKey.export({ format: 'der', type: 'spki' });
}

function hasSigned(issuer: X509Certificate, subject: X509Certificate): boolean {
  return subject.checkIssued(issuer) && subject.verify(issuer.publicKey);
}

/** Node reports an empty subject, which cert-manager and SPIRE issue, as undefined. */
function subjectOf({ subject }: { readonly subject: string | undefined }): string {
  return oneLine(subject ?? '');
}

function expiryOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}

function byExpiry(a: X509Certificate, b: X509Certificate): number {
  return expiryOf(a) - expiryOf(b);
}
