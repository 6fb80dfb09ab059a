/** The TLS credentials and trusted signing keys of a client or an operator. */
import type { RecordCheck, TlsKeeper, TlsMaterial } from '@herald/wire';

/** Either `keys`; or `tls` and `trustedKeys`; or `insecure`. */
export interface SecurityOptions {
  /**
   * The folder that `herald certs` wrote for a client. A client reads it again every 5 s, so that keys and
   * certificates can be replaced while it runs; new connections use the new ones.
   */
  readonly keys?: string | undefined;
  /**
   * The certificate, private key and accepted CAs as PEM texts, or a `TlsKeeper` that holds them. Several clients can
   * share a `TlsKeeper`, and its `replace` sets new material for all connections that are opened afterwards.
   */
  readonly tls?: TlsKeeper | TlsMaterial | undefined;
  /**
   * The public keys of the electors as one PEM text, or the result of `createTrustSet`. Several clients can share a
   * trust set, and its `replace` sets new keys. If an answer carries a record that none of the keys has signed, the
   * client ignores it and asks another node.
   */
  readonly trustedKeys?: string | RecordCheck | undefined;
  /** Turns off TLS and the check of signatures. Use it only for trials on one machine. */
  readonly insecure?: boolean | undefined;
}
