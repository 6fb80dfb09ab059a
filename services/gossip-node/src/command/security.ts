/**
 * Certificates and keys of a member's process. They are read before anything listens, and again when their files are
 * replaced, or at once on SIGHUP.
 */
import type { ClusterName } from '@herald/core';
import { openKeyFiles, ProcessError } from '@herald/program';
import type { CommandContext } from '@herald/program';
import type { EtcdPaths, FileReport, KeyFiles, TlsKeeper } from '@herald/wire';
import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import { identityOf } from './member-options.ts';
import type { memberOptions } from './member-options.ts';

export interface MemberSecurity {
  readonly cluster: ClusterName;
  readonly keys: KeyFiles;
}

/**
 * @param etcd Only for an elector, which also has a signing key.
 * @throws ProcessError `BAD_CONFIGURATION` that names the file and the remedy.
 */
export function openSecurity(
  { logger, options, own }: CommandContext<typeof memberOptions>,
  registry: Registry,
  etcd?: EtcdPaths,
): MemberSecurity {
  const report = createFileReport(logger, registry);
  const keys = own('keys', openKeyFiles(options, { report, ...(etcd && { etcd }) }));
  const reload = (): void => {
    keys.reload();
  };
  // From now on SIGHUP does not end the process.
  process.on('SIGHUP', reload);
  own('SIGHUP', { [Symbol.dispose]: () => void process.off('SIGHUP', reload) });
  const { cluster } = identityOf(options, keys.tls?.identity, 0);
  if (keys.tls === undefined) {
    logger.warn('--insecure: plain text, and signatures are not checked');
    return { cluster, keys };
  }
  exposeKeys(registry, keys, keys.tls);
  const issuedFor = keys.tls.identity.cluster;
  if (cluster !== issuedFor) {
    throw new ProcessError(
      'BAD_CONFIGURATION',
      `--cluster ${cluster}: this certificate is for cluster ${issuedFor}: leave out --cluster, or use a certificate for ${cluster}`,
    );
  }
  return { cluster, keys };
}

function createFileReport(
  logger: CommandContext<typeof memberOptions>['logger'],
  registry: Registry,
): FileReport {
  const reloads = new Counter({
    name: 'herald_reloads_total',
    help: 'Replaced files with keys or certificates; refused: the previous ones stay in use',
    labelNames: ['outcome'],
    registers: [registry],
  });
  for (const outcome of ['replaced', 'refused']) reloads.inc({ outcome }, 0);
  return (outcome, text) => {
    reloads.inc({ outcome });
    if (outcome === 'refused') logger.error({ reason: text }, 'new keys or certificates refused');
    else logger.info({ reason: text }, 'keys or certificates replaced');
  };
}

/** Adds metrics for the end of the certificate and for the keys in use, which show how far a rotation has come. */
function exposeKeys(registry: Registry, { signer, trust }: KeyFiles, tls: TlsKeeper): void {
  new Gauge({
    name: 'herald_certificate_expiry_timestamp_seconds',
    help: 'When the certificate in use expires, in seconds since 1970',
    registers: [registry],
    collect() {
      this.set(tls.expiresAtMs / 1_000);
    },
  });
  const addGauge = (name: string, help: string, keyIds: () => readonly string[]): void => {
    new Gauge({
      name: `herald_${name}`,
      help,
      labelNames: ['key_id'],
      registers: [registry],
      collect() {
        this.reset();
        for (const keyId of keyIds()) this.set({ key_id: keyId }, 1);
      },
    });
  };
  addGauge('trusted_key', '1 for each trusted signing key', () => trust?.keyIds ?? []);
  if (signer !== undefined) {
    addGauge('signing_key', '1 for the key that records are signed with', () => [signer.keyId]);
  }
}
