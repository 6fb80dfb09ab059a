/**
 * Explains why a TLS connection failed, and tells whether a process answered. OpenSSL, Node and
 * grpc-js each use their own words, or report only that the connection ended. This file turns those
 * into a cause and a remedy.
 */

export interface TlsTrouble {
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

const answered: readonly (readonly [RegExp, string])[] = [
  [
    /wrong version number|packet length too long/i,
    'the other end does not speak TLS: it was started with --insecure, or that is not its gRPC port',
  ],
  [
    /self-signed certificate|certificate signature failure|unable to (?:get|verify)[\w ]* (?:certificate|issuer|signature)/i,
    'the certificate of the other end is not signed by an authority that we trust (tls.ca, --tls-ca)',
  ],
  [
    /certificate has expired/i,
    'the certificate of the other end has expired, or our clock is wrong',
  ],
  [
    /certificate is not yet valid/i,
    'the certificate of the other end is not valid yet, or our clock is wrong',
  ],
  [
    new RegExp(refusedPeerMark),
    'the certificate of the other end is not that of a member of our cluster in that role',
  ],
  [
    /alert certificate required/i,
    'the other end asks for a certificate, and we showed none (tls.cert, --tls-cert)',
  ],
  [/unsupported protocol|alert protocol version/i, 'the other end speaks no TLS 1.3'],
  [
    // HTTP/2 failed after the TLS handshake. Earlier failures are reported as `Error: …`.
    /Last error: (?:Failed to connect|read ECONNRESET|write EPIPE|socket hang up)/,
    'the other end took the connection and ended it: it refuses our certificate (its log says why), ' +
      'or speaks TLS while we do not (--insecure), or that is not its gRPC port',
  ],
];

const silent =
  /before secure TLS connection|Last error: Error: (?:socket hang up|Socket closed|read ECONNRESET)/;

/** Explains the error text `reason`; undefined if it is not about TLS. */
export function tlsTroubleIn(reason: string): TlsTrouble | undefined {
  const explanation = answered.find(([pattern]) => pattern.test(reason))?.[1];
  if (explanation !== undefined) return { explanation, isAnswered: true };
  if (!silent.test(reason)) return undefined;
  return {
    explanation:
      'the connection ended during the TLS handshake: the other end is shutting down, or is not a Herald member',
    isAnswered: false,
  };
}
