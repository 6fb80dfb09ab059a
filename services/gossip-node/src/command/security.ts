/**
 * Certificates and keys of a member's process. They are read before anything listens, and again when their files are
 * replaced, or at once on SIGHUP.
 */
import type { ClusterName } from '@herald/core';
import { openKeyFiles, ProcessError, type CommandContext } from '@herald/program';
import type { EtcdPaths, FileReport, KeyFiles } from '@herald/wire';
import { identityOf, type memberOptions } from './member-options.ts';

interface MemberSecurity {
  readonly cluster: ClusterName;
  readonly keys: KeyFiles;
}

/**
 * @param etcd Only for an elector, which also has a signing key.
 * @throws ProcessError that names the file and the remedy.
 */
export function openSecurity(
  { logger, options, own }: CommandContext<typeof memberOptions>,
  etcd?: EtcdPaths,
): MemberSecurity {
  const report: FileReport = (outcome, text) => {
    if (outcome === 'refused') logger.error({ reason: text }, 'new keys or certificates refused');
    else logger.info({ reason: text }, 'keys or certificates replaced');
  };
  const warn = (text: string): void => {
    logger.warn(text);
  };
  const keys = own('keys', openKeyFiles(options, { report, warn, ...(etcd && { etcd }) }));
  const reload = (): void => {
    void keys.reload();
  };
  // From now on SIGHUP does not end the process.
  process.on('SIGHUP', reload);
  own('SIGHUP', { [Symbol.dispose]: () => void process.off('SIGHUP', reload) });
  const { cluster } = identityOf(options, keys.tls?.identity, 0);
  if (keys.tls === undefined) {
    logger.warn('--insecure: plain text, and signatures are not checked');
    return { cluster, keys };
  }
  const issuedFor = keys.tls.identity.cluster;
  if (cluster !== issuedFor) {
    throw new ProcessError(
      'BAD_CONFIGURATION',
      `--cluster ${cluster}: this certificate is for cluster ${issuedFor}: ` +
        `leave out --cluster, or use a certificate for ${cluster}`,
    );
  }
  return { cluster, keys };
}
