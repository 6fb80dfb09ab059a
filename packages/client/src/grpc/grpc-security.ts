/** The client's security options: TLS for its channels, and the keys whose records it accepts. */
import { InvalidValueError, takeObject } from '@herald/core';
import { openCredentials, WireError } from '@herald/wire';
import type { Credentials, RecordCheck, TlsKeeper, TlsMaterial } from '@herald/wire';
import { invalid } from '../errors.ts';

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

/**
 * Loads the keys and certificates that the options name.
 *
 * @param needsTrust The caller relies on records, so trusted keys or `insecure` must be given.
 * @throws HeraldClientError `INVALID_ARGUMENT` that names the option and the fix.
 */
export function openSecurity(options: SecurityOptions, needsTrust: boolean): Credentials {
  try {
    return openCredentials(takeObject(options, 'options'), {
      keys: needsTrust ? ['tls', 'trustedKeys'] : ['tls'],
    });
  } catch (error) {
    const isRefusal = error instanceof WireError || error instanceof InvalidValueError;
    throw isRefusal ? invalid(error.field ?? 'keys', error.rule, error) : error;
  }
}

/**
 * Returns the options with the key folder already loaded, and keeps reloading the folder for as
 * long as the process runs. So a client that is created later, in the middle of a call, cannot fail
 * because the folder is unreadable.
 *
 * @throws HeraldClientError `INVALID_ARGUMENT` that names the option and the fix.
 */
export function withOpenKeys<Options extends SecurityOptions>(options: Options): Options {
  const { tls, trust } = openSecurity(options, true);
  return { ...options, keys: undefined, tls, trustedKeys: trust };
}
