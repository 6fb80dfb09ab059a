/**
 * Finds the files with the certificates and the password for etcd, and reads their current
 * contents.
 */
import { describeError, keyPathsOf, ProcessError } from '@herald/program';
import { KeyFiles, partyPathsIn } from '@herald/wire';
import type { EtcdPaths } from '@herald/wire';
import type { EtcdAccess } from '../etcd/connection.ts';
import type { EtcdCommandOptions } from './etcd-options.ts';

/**
 * Certificates are loaded only for `https://` endpoints, because the `--keys` folder may hold
 * certificates for an etcd that is not in use.
 */
export function etcdPathsOf(options: EtcdCommandOptions): EtcdPaths {
  const usesTls = options.etcd.some((url) => url.startsWith('https://'));
  const { etcdCa: ca, etcdCert: cert, etcdKey: key } = usesTls ? keyPathsOf(options) : {};
  return { ca, cert, key, password: options.etcdPasswordFile };
}

/**
 * Opens the key files for a command that connects only to etcd. Such a command needs its Herald
 * certificate only for the name in it.
 *
 * @throws ProcessError `BAD_CONFIGURATION` with a message that names the file and the fix.
 */
export function openEtcdKeys(options: EtcdCommandOptions): KeyFiles {
  const { insecure, keys, tlsCert } = options;
  const isNamed = !insecure && (keys ?? tlsCert) !== undefined;
  try {
    const party = isNamed ? partyPathsIn(keyPathsOf(options), keys ?? 'the command') : undefined;
    return new KeyFiles({ party, etcd: etcdPathsOf(options) });
  } catch (error) {
    throw new ProcessError('BAD_CONFIGURATION', describeError(error));
  }
}

export function etcdAccess(
  { etcdUsername: username }: EtcdCommandOptions,
  keys: KeyFiles,
): EtcdAccess {
  return {
    tls: () => {
      const { ca, cert, key } = keys.etcd;
      return { ca, cert, key };
    },
    ...(username && {
      user: () => {
        // Reload now, because after a password change in etcd the elector has to sign in again
        // before its lease ends.
        keys.reload();
        return { username, password: keys.etcd.password ?? '' };
      },
    }),
  };
}
