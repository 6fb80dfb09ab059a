/** The TLS credentials and trusted signing keys of a client or an operator. */
import type { RecordCheck, TlsKeeper, TlsMaterial } from '@herald/wire';

/** Either `keys`; or `tls` and `trustedKeys`; or `insecure`. */
export interface SecurityOptions {
  /**
   * The client's folder, as written by `herald certs`. It is reloaded every 5 s, so new connections use renewed files.
   */
  readonly keys?: string | undefined;
  /**
   * The certificate, private key and trusted CAs as PEM text. To rotate them, pass a `TlsKeeper` and
   * call its `replace`. Several clients can share one.
   */
  readonly tls?: TlsKeeper | TlsMaterial | undefined;
  /**
   * The electors' public keys as one PEM text. The client ignores records signed by any other key. To rotate
   * the keys, pass the result of `createTrustSet` and call its `replace`. Several clients can share one.
   */
  readonly trustedKeys?: string | RecordCheck | undefined;
  /** Turns off TLS and signature checks. Use it only for trials on one machine. */
  readonly insecure?: boolean | undefined;
}
