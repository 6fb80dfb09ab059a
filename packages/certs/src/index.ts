/**
 * Exports the command `herald certs`, the function that writes a cluster's keys, and a class that issues certificates.
 */
export { CertificateAuthority } from './authority.ts';
export type { CertificateRequest } from './authority.ts';
export { certsCommand } from './certs.ts';
export { writeClusterKeys } from './cluster-keys.ts';
