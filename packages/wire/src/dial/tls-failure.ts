/**
 * Explains why a TLS connection failed, and tells whether a process answered. OpenSSL, Node and
 * grpc-js each use their own words, or report only that the connection ended. This file turns those
 * into a cause and a remedy.
 */

export type TlsFailureCode =
  | 'not-tls'
  | 'foreign-ca'
  | 'expired'
  | 'not-yet-valid'
  | 'wrong-identity'
  | 'no-certificate'
  | 'old-tls'
  | 'ended'
  | 'cut-off';

interface TlsFailure {
  readonly code: TlsFailureCode;
  /** The problem and its fix, as human-readable text. */
  readonly explanation: string;
  /** A process answered, so it is alive even though the connection failed. */
  readonly isAnswered: boolean;
}

/**
 * The prefix of the error message when our own check rejects a peer. The error is recognised by
 * this prefix, because grpc-js passes on only its text.
 */
export const refusedPeerMark = 'whoever answered: ';

const answered: readonly (readonly [TlsFailureCode, RegExp, string])[] = [
  [
    'not-tls',
    /wrong version number|packet length too long/i,
    'the other end does not speak TLS: it was started with --insecure, or that is not its gRPC port',
  ],
  [
    'foreign-ca',
    /self-signed certificate|certificate signature failure|unable to (?:get|verify)[\w ]* (?:certificate|issuer|signature)/i,
    'the certificate of the other end is not signed by an authority that we trust (tls.ca, --tls-ca)',
  ],
  [
    'expired',
    /certificate has expired/i,
    'the certificate of the other end has expired, or our clock is wrong',
  ],
  [
    'not-yet-valid',
    /certificate is not yet valid/i,
    'the certificate of the other end is not valid yet, or our clock is wrong',
  ],
  [
    'wrong-identity',
    new RegExp(refusedPeerMark),
    'the certificate of the other end is not that of a member of our cluster in that role',
  ],
  [
    'no-certificate',
    /alert certificate required/i,
    'the other end asks for a certificate, and we showed none (tls.cert, --tls-cert)',
  ],
  ['old-tls', /unsupported protocol|alert protocol version/i, 'the other end speaks no TLS 1.3'],
  [
    'ended',
    // HTTP/2 failed after the TLS handshake. Earlier failures are reported as `Error: …`.
    /Last error: (?:Failed to connect|read ECONNRESET|write EPIPE|socket hang up)/,
    'the other end took the connection and ended it: it refuses our certificate (its log says why), ' +
      'or speaks TLS while we do not (--insecure), or that is not its gRPC port',
  ],
];

const silent =
  /before secure TLS connection|Last error: Error: (?:socket hang up|Socket closed|read ECONNRESET)/;

/** Explains the error text `reason`; undefined if it is not about TLS. */
export function tlsFailureOf(reason: string): TlsFailure | undefined {
  const known = answered.find(([, pattern]) => pattern.test(reason));
  if (known !== undefined) return { code: known[0], explanation: known[2], isAnswered: true };
  if (!silent.test(reason)) return undefined;
  return {
    code: 'cut-off',
    explanation:
      'the connection ended during the TLS handshake: the other end is shutting down, or is not a Herald member',
    isAnswered: false,
  };
}

/** Whether the text of a failure points to certificates. It holds an explanation of this file, or OpenSSL's own words. */
export function concernsCertificates(text: string): boolean {
  const [code] = answered.find(([, , explanation]) => text.includes(explanation)) ?? [];
  return code === undefined
    ? text.includes('certificate')
    : code !== 'not-tls' && code !== 'old-tls';
}
