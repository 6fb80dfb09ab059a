/** The credentials of an elector: its certificate, its signing key, and the public keys that it trusts. */
import { isDeepStrictEqual } from 'node:util';
import { checkEtcdMaterial, openCredentials, within } from '@herald/wire';
import type { Credentials, RecordCheck, RecordSigner, TlsKeeper, TlsMaterial } from '@herald/wire';
import { checked, describeTrouble } from './errors.ts';
import type { EtcdTls } from './etcd/channel.ts';

/** Either `keys`; or `tls`, `trustedKeys` and `signingKey`; or `insecure`. */
export interface ProtectionOptions {
  /**
   * The folder that `herald certs` wrote for this elector. It is read again every 5 s, so that keys and
   * certificates can be replaced while the elector runs; new connections use the new ones.
   */
  readonly keys?: string | undefined;
  /** Certificate, private key and accepted authorities as PEM texts, or a `TlsKeeper` to replace them later. */
  readonly tls?: TlsMaterial | TlsKeeper | undefined;
  /** Public keys of all electors as one PEM text, or what `createTrustSet` returned, to replace them later. */
  readonly trustedKeys?: string | RecordCheck | undefined;
  /** Own private key (Ed25519) as a PEM text, or what `createRecordSigner` returned, to replace it later. */
  readonly signingKey?: string | RecordSigner | undefined;
  /** Plain text, and signatures are not checked. For trials on one machine. */
  readonly insecure?: boolean | undefined;
}

/**
 * @param usesEtcdTls Whether the folder's files for etcd are wanted.
 * @throws ElectorError `INVALID_ARGUMENT` that names what is missing, or does not go together
 */
export function openProtection(options: ProtectionOptions, usesEtcdTls: boolean): Credentials {
  const keys = ['tls', 'trustedKeys', 'signingKey'] as const;
  return checked(() => openCredentials(options, { keys, etcd: usesEtcdTls }), 'keys');
}

/**
 * What a program gives for etcd, checked whenever it is another. At the start it has to be good. Later the last that was
 * good stays in use: a leader has to get back to etcd.
 */
export function checkedEtcdTls(given: () => EtcdTls): () => EtcdTls {
  let inUse: { readonly given: EtcdTls; readonly checked: EtcdTls } | undefined;
  let refusal = '';
  const look = (): EtcdTls => {
    const next = { ...given() };
    if (inUse === undefined || !isDeepStrictEqual(next, inUse.given)) {
      inUse = { given: next, checked: within('etcd.tls', () => checkEtcdMaterial(next)) };
    }
    refusal = '';
    return inUse.checked;
  };
  checked(look, 'etcd');
  return () => {
    try {
      return look();
    } catch (error) {
      const reason = `${describeTrouble(error)}. The previous ones stay in use`;
      if (reason !== refusal) process.emitWarning(reason, 'HeraldWarning');
      refusal = reason;
      return inUse?.checked ?? {};
    }
  };
}
