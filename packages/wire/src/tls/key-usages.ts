/** The extended key usages that a certificate needs to accept connections, and to open them. */
import { X509Certificate } from 'node:crypto';

const usages = [
  ['serverAuth', '1.3.6.1.5.5.7.3.1'],
  ['clientAuth', '1.3.6.1.5.5.7.3.2'],
] as const;

export type KeyUsage = (typeof usages)[number][0];

/**
 * A certificate without the extension lacks none. OpenSSL does not accept `anyExtendedKeyUsage` in place of either.
 *
 * @param cert A checked chain, in which the process's own certificate comes first.
 */
export function missingUsages(cert: string): readonly KeyUsage[] {
  const allowed = new X509Certificate(cert).keyUsage as readonly string[] | undefined;
  return usages.flatMap(([usage, id]) => (allowed?.includes(id) === false ? usage : []));
}
