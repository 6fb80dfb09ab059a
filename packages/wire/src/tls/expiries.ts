/**
 * Lists the expiry dates of the certificates that a process relies on.
 *
 * Rule P10.8: A member reports when its certificates and their chains expire, including those for etcd. Any other CA in
 * its files counts only until it has expired, because an old CA that a rotation has left behind is no problem.
 */
import type { X509Certificate } from 'node:crypto';
import type { CertificateExpiry } from '../messages/node-messages.ts';
import {
  certificatesIn,
  hasSigned,
  oneLine,
  wallClock,
  type EtcdMaterial,
} from './tls-material.ts';

/**
 * Material that has passed `checkTlsMaterial` and `checkEtcdMaterial`, so the process's own
 * certificate comes first.
 */
export interface CertificatesInUse {
  readonly tls?: { readonly material: EtcdMaterial } | undefined;
  readonly etcd?: EtcdMaterial | undefined;
}

/** A rotation keeps two or three CAs in a file, and a system's store has over a hundred. */
const ownAuthoritiesMax = 8;

/** Whether a file of CAs holds so many that most of them cannot be the operator's. */
export function isBundle(authorities: readonly unknown[]): boolean {
  return authorities.length > ownAuthoritiesMax;
}

type Validity = Omit<CertificateExpiry, 'file'>;

/** Both lists are ordered by expiry. */
interface Parsed extends Pick<EtcdMaterial, 'ca' | 'cert'> {
  readonly chain: readonly Validity[];
  readonly authorities: readonly { readonly validity: Validity; readonly isAnchor: boolean }[];
}

/** Parsing a bundle blocks the thread for a tenth of a second, and expiries are asked for each second. */
const parsedByMaterial = new WeakMap<EtcdMaterial, Parsed>();

/** For each file, the certificate that expires first. The same material is parsed only once. */
export function expiriesOf(
  { tls, etcd = {} }: CertificatesInUse,
  nowMs = wallClock(),
): readonly CertificateExpiry[] {
  const [members, forEtcd] = [parsed(tls?.material ?? {}), parsed(etcd)];
  const firstAuthority = ({ authorities }: Parsed): Validity | undefined => {
    const inUse = authorities.find(
      ({ isAnchor, validity }) => isAnchor || validity.expiresAtMs > nowMs,
    );
    return (inUse ?? authorities.at(-1))?.validity;
  };
  const files = [
    ['cert', members.chain[0]],
    ['ca', firstAuthority(members)],
    ['etcd-cert', forEtcd.chain[0]],
    ['etcd-ca', firstAuthority(forEtcd), isBundle(forEtcd.authorities)],
  ] as const;
  return files.flatMap(([file, validity, isInBundle]) =>
    validity === undefined ? [] : { file, ...validity, ...(isInBundle === true && { isInBundle }) },
  );
}

function parsed(material: EtcdMaterial): Parsed {
  const known = parsedByMaterial.get(material);
  if (known !== undefined && known.ca === material.ca && known.cert === material.cert) return known;
  const result = parse(material);
  parsedByMaterial.set(material, result);
  return result;
}

function parse({ ca, cert }: EtcdMaterial): Parsed {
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
  return {
    ca,
    cert,
    chain: chain.toSorted(byExpiry).map(validityOf),
    authorities: authorities.map((each) => ({
      validity: validityOf(each),
      isAnchor: each === anchor,
    })),
  };
}

export function validityOf(certificate: X509Certificate): Validity {
  return {
    subject: subjectOf(certificate),
    expiresAtMs: Date.parse(certificate.validTo),
    // On the wire, 0 means that the start is not known.
    validFromMs: Math.max(1, Date.parse(certificate.validFrom)),
  };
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

/** Node reports an empty subject, which cert-manager and SPIRE issue, as undefined. */
function subjectOf({ subject }: { readonly subject: string | undefined }): string {
  return oneLine(subject ?? '');
}

function byExpiry(a: X509Certificate, b: X509Certificate): number {
  return Date.parse(a.validTo) - Date.parse(b.validTo);
}
