/** Exports `herald certs`, which writes the certificates and keys of a cluster, and a CA for trials and tests. */
export { CertificateAuthority } from './authority.ts';
export type { CertificateRequest } from './authority.ts';
export { certsCommand } from './certs.ts';
export { writeClusterKeys } from './cluster-keys.ts';
