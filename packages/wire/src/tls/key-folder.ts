/** The folder of keys that `herald certs` writes for each party. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { WireError } from '../errors.ts';

/** Names of the files. Each party has those that it needs. */
export const keyFileNames = {
  /** The CAs whose certificates are accepted. */
  ca: 'ca.pem',
  cert: 'cert.pem',
  key: 'cert.key',
  /** Public keys of the electors, which sign records. */
  trustedKeys: 'trusted-keys.pem',
  /** The key with which an elector signs its records. */
  signingKey: 'signing.key',
  etcdCa: 'etcd-ca.pem',
  etcdCert: 'etcd.pem',
  etcdKey: 'etcd.key',
} as const;

export type KeyFile = keyof typeof keyFileNames;
export type KeyPaths = { readonly [File in KeyFile]?: string | undefined };

const neededFiles = ['ca', 'cert', 'key', 'trustedKeys'] as const satisfies readonly KeyFile[];

/** The paths of the files that every party needs, and of an elector's signing key. */
export interface PartyPaths extends Readonly<Record<(typeof neededFiles)[number], string>> {
  readonly signingKey?: string | undefined;
}

/** The paths of the key files that exist in `folder`. */
export function keyPathsIn(folder: string): KeyPaths {
  const paths = Object.entries(keyFileNames).map(
    ([name, file]) => [name, join(folder, file)] as const,
  );
  return Object.fromEntries(paths.filter(([, path]) => existsSync(path)));
}

/**
 * Returns the paths of a party's files, which must all exist. Otherwise a process could start while
 * a file is briefly missing, and keep running without that file.
 *
 * @param folder The name to use in the error.
 * @param signs Whether the party is an elector, which needs a signing key.
 * @throws WireError
 */
export function partyPathsIn(paths: KeyPaths, folder: string, signs = false): PartyPaths {
  const { ca, cert, key, trustedKeys, signingKey } = paths;
  const areThere = ca !== undefined && cert !== undefined && key !== undefined;
  if (areThere && trustedKeys !== undefined && (!signs || signingKey !== undefined)) {
    return { ca, cert, key, trustedKeys, signingKey };
  }
  const needed: readonly KeyFile[] = signs ? [...neededFiles, 'signingKey'] : neededFiles;
  const missing = needed.filter((name) => paths[name] === undefined);
  const names = missing.map((name) => keyFileNames[name]).join(', ');
  const rule = `${folder} has no ${names}; give a folder written by "herald certs"`;
  throw new WireError('INVALID_VALUE', undefined, rule);
}
