/**
 * Finds the files with the certificates and the password for etcd, and reads their current
 * contents.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { describeError, keyPathsOf, ProcessError } from '@herald/program';
import { KeyFiles, partyPathsIn, type EtcdPaths } from '@herald/wire';
import type { EtcdAccess } from '../etcd/connection.ts';
import type { EtcdCommandOptions } from './etcd-options.ts';

/** How long a sign-in waits for the files. A sound disk takes a few milliseconds, and a lease lasts seconds. */
const readMsMax = 200;

/**
 * Certificates are loaded only for `https://` endpoints, because the `--keys` folder may hold
 * certificates for an etcd that is not in use.
 */
export function etcdPathsOf(options: Omit<EtcdCommandOptions, 'prefix'>): EtcdPaths {
  const usesTls = options.etcd.some((url) => url.startsWith('https://'));
  const { etcdCa: ca, etcdCert: cert, etcdKey: key } = usesTls ? keyPathsOf(options) : {};
  return { ca, cert, key, password: options.etcdPasswordFile };
}

/**
 * Opens the key files for a command that connects only to etcd. Such a command needs its Herald
 * certificate only for the name in it.
 *
 * @throws ProcessError `DEPENDENCY_UNAVAILABLE` with a message that names the file and the fix.
 */
export function openEtcdKeys(options: EtcdCommandOptions): KeyFiles {
  const { insecure, keys, tlsCert } = options;
  const isNamed = !insecure && (keys ?? tlsCert) !== undefined;
  try {
    const party = isNamed ? partyPathsIn(keyPathsOf(options), keys ?? 'the command') : undefined;
    return new KeyFiles({ party, etcd: etcdPathsOf(options) });
  } catch (error) {
    throw new ProcessError('DEPENDENCY_UNAVAILABLE', describeError(error));
  }
}

export function etcdAccess(
  { etcdUsername: username }: Pick<EtcdCommandOptions, 'etcdUsername'>,
  keys: KeyFiles,
): EtcdAccess {
  let reading: Promise<void> | undefined;
  // Sign-ins share the wait for a read, so a read that hangs delays only the first of them.
  const refresh = (): Promise<void> =>
    (reading ??= Promise.race([
      keys.reloadEtcd().finally(() => {
        reading = undefined;
      }),
      pause(readMsMax),
    ]));
  return {
    tls: () => {
      const { ca, cert, key } = keys.etcd;
      return { ca, cert, key };
    },
    ...(username && {
      refresh,
      user: () => {
        // The last will asks at each renewal, and so learns of a new password before the next poll.
        void refresh();
        return { username, password: keys.etcd.password ?? '' };
      },
    }),
  };
}
