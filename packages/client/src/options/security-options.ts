/** The TLS credentials and trusted signing keys of a client or an operator. */
import type { RecordCheck, TlsKeeper, TlsMaterial } from '@herald/wire';

/** Either `keys`; or `tls` and `trustedKeys`; or `insecure`. */
export interface SecurityOptions {
  /**
   * The folder that `herald certs` wrote for a client. It is read again every 5 s, and new connections use replaced
   * files.
   */
  readonly keys?: string | undefined;
  /**
   * The certificate, private key and accepted CAs as PEM texts, or a `TlsKeeper` that holds them. Clients can share a
   * `TlsKeeper`, whose `replace` rotates them.
   */
  readonly tls?: TlsKeeper | TlsMaterial | undefined;
  /**
   * The public keys of the electors as one PEM text, or the result of `createTrustSet`. Clients can share a trust set,
   * whose `replace` rotates the keys. A record that none of them has signed is ignored.
   */
  readonly trustedKeys?: string | RecordCheck | undefined;
  /** Turns off TLS and the check of signatures. Use it only for trials on one machine. */
  readonly insecure?: boolean | undefined;
}
