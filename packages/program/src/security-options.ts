/**
 * Options for keys and certificates.
 *
 * Rule P10.5: Plain text needs `--insecure`, so that a forgotten flag cannot turn security off. It cannot be combined
 * with certificates or keys, and the string `'false'` does not set it. Only `--xds-listen`, on loopback, is exempt.
 */
import { existsSync } from 'node:fs';
import {
  describeMissingKeys,
  KeyFiles,
  keyPathsIn,
  otherContentOf,
  partyPathsIn,
  takeKeyPath,
  type EtcdPaths,
  type FileReport,
  type KeyFile,
  type KeyPaths,
} from '@herald/wire';
import type { OptionProblem } from './command.ts';
import { onOff, parsedBy } from './option-schemas.ts';
import { describeError, ProcessError } from './process-error.ts';

const group = 'Security';

const flags: Readonly<Record<KeyFile, `--${string}`>> = {
  ca: '--tls-ca',
  cert: '--tls-cert',
  key: '--tls-key',
  trustedKeys: '--trusted-keys',
  signingKey: '--signing-key',
  etcdCa: '--etcd-ca',
  etcdCert: '--etcd-cert',
  etcdKey: '--etcd-key',
};

export interface KeyOptions {
  readonly keys: string | undefined;
  readonly tlsCa: string | undefined;
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
  readonly trustedKeys: string | undefined;
  readonly signingKey?: string | undefined;
  readonly etcdCa?: string | undefined;
  readonly etcdCert?: string | undefined;
  readonly etcdKey?: string | undefined;
}

const keyPath = parsedBy((given) => takeKeyPath(given, 'path'));

const file = <const Flag extends `--${string}`, const Env extends `HERALD_${string}`>(
  flag: Flag,
  env: Env,
  description: string,
  heading = group,
) =>
  ({
    flag: `${flag} <file>`,
    env,
    schema: keyPath,
    secret: true,
    optional: true,
    description,
    group: heading,
  }) as const;

export const keysOption = {
  flag: '--keys <folder>',
  env: 'HERALD_KEYS',
  schema: keyPath,
  secret: true,
  optional: true,
  description:
    'Folder of certificates and keys, as written by "herald certs". Options for single files override it',
  group,
} as const;

export const trustedKeysOption = file(
  '--trusted-keys',
  'HERALD_TRUSTED_KEYS',
  "The electors' public keys (PEM). Leader records signed by any other key are rejected",
);

export const signingKeyOption = file(
  '--signing-key',
  'HERALD_SIGNING_KEY',
  'Private key for signing leader records (PEM, Ed25519)',
);

export const tlsOptions = {
  tlsCert: file(
    '--tls-cert',
    'HERALD_TLS_CERT',
    'Certificate of this process (PEM), with the URI herald://CLUSTER/ROLE/NAME',
  ),
  tlsKey: file('--tls-key', 'HERALD_TLS_KEY', 'Private key of --tls-cert (PEM)'),
  tlsCa: file('--tls-ca', 'HERALD_TLS_CA', 'CA certificates to trust (PEM)'),
  insecure: {
    flag: '--insecure',
    env: 'HERALD_INSECURE',
    schema: onOff(),
    description: 'Turn off TLS and signature checks. Use this only for trials on one machine',
    group,
  },
} as const;

export const etcdTlsOptions = {
  etcdCa: file(
    '--etcd-ca',
    'HERALD_ETCD_CA',
    'CA certificates for etcd (PEM); default: the built-in CAs of Node.js, plus NODE_EXTRA_CA_CERTS',
    'etcd',
  ),
  etcdCert: file('--etcd-cert', 'HERALD_ETCD_CERT', 'Client certificate for etcd (PEM)', 'etcd'),
  etcdKey: file('--etcd-key', 'HERALD_ETCD_KEY', 'Private key of --etcd-cert (PEM)', 'etcd'),
} as const;

/** The paths of the key files. A file's own option overrides the file in the `--keys` folder. */
export function keyPathsOf(options: KeyOptions): KeyPaths {
  const named = Object.entries(namedFiles(options)).filter(([, path]) => path !== undefined);
  const inFolder = options.keys === undefined ? {} : keyPathsIn(options.keys);
  return { ...inFolder, ...Object.fromEntries(named) };
}

interface OpenKeyFiles {
  /** Only for an elector, which also has a signing key. */
  readonly etcd?: EtcdPaths;
  readonly report?: FileReport;
  readonly warn?: (text: string) => void;
}

/**
 * Reads the files now, and again whenever they change.
 *
 * @throws ProcessError `DEPENDENCY_UNAVAILABLE` that names the file and the remedy.
 */
export function openKeyFiles(
  options: KeyOptions & { readonly insecure: boolean },
  { etcd, report, warn }: OpenKeyFiles = {},
): KeyFiles {
  const { insecure, keys = 'the folder of keys' } = options;
  try {
    const signs = etcd !== undefined;
    const party = insecure ? undefined : partyPathsIn(keyPathsOf(options), keys, signs);
    return new KeyFiles({ party, etcd }, { report, warn });
  } catch (error) {
    // The files may still be arriving, or the clock may be wrong.
    throw new ProcessError('DEPENDENCY_UNAVAILABLE', describeError(error));
  }
}

function namedFiles(options: KeyOptions): KeyPaths {
  const { tlsCa: ca, tlsCert: cert, tlsKey: key } = options;
  const { etcdCa, etcdCert, etcdKey, signingKey, trustedKeys } = options;
  return { ca, cert, key, trustedKeys, signingKey, etcdCa, etcdCert, etcdKey };
}

/** Requires either all needed files, or `--insecure` without any of them. */
export function securityProblems(
  options: KeyOptions & { readonly insecure: boolean },
  needed: readonly KeyFile[],
): readonly OptionProblem[] {
  const { insecure, keys } = options;
  if (insecure) {
    const named = namedFiles(options);
    const given: string[] = needed
      .filter((file) => named[file] !== undefined)
      .map((file) => flags[file]);
    if (keys !== undefined) given.push('--keys');
    if (given.length === 0) return [];
    const message = `cannot be combined with ${given.join(', ')}; leave out one or the other`;
    return [{ field: '--insecure', message }];
  }
  const paths = keyPathsOf(options);
  const missing = needed.filter((file) => paths[file] === undefined);
  if (missing.length === 0) return [];
  if (keys !== undefined) {
    const message = existsSync(keys)
      ? describeMissingKeys(keys, missing)
      : `there is no folder ${keys}`;
    const mayPass = otherContentOf(keys, missing.includes('signingKey')) === undefined;
    return [{ field: '--keys', message, mayPass }];
  }
  const message =
    `is required: a folder that "herald certs" wrote (or ${missing.map((file) => flags[file]).join(', ')}). ` +
    'For a trial on one machine use --insecure instead: plain text, and signatures are not checked';
  return [{ field: '--keys', message }];
}
