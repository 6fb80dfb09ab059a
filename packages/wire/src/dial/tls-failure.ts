/** Explains why a TLS connection to a member failed, and tells whether a process answered. */
import { failureIn, type ByFailure, type ConnectionFailure } from './connection-failure.ts';

interface TlsFailure {
  readonly code: ConnectionFailure;
  /** The problem and its fix, as human-readable text. */
  readonly explanation: string;
  /** A process answered, so it is alive even though the connection failed. */
  readonly isAnswered: boolean;
}

const answered: ByFailure<string> = {
  'not-tls':
    'the other end does not speak TLS: it was started with --insecure, or that is not its gRPC port',
  'foreign-ca':
    'the certificate of the other end is not signed by an authority that we trust (tls.ca, --tls-ca)',
  expired: 'the certificate of the other end has expired, or our clock is wrong',
  'not-yet-valid': 'the certificate of the other end is not valid yet, or our clock is wrong',
  'wrong-identity':
    'the certificate of the other end is not that of a member of our cluster in that role',
  'no-certificate':
    'the other end asks for a certificate, and we showed none (tls.cert, --tls-cert)',
  'old-tls': 'the other end speaks no TLS 1.3',
  ended:
    'the other end took the connection and ended it: it refuses our certificate (its log says why), ' +
    'or speaks TLS while we do not (--insecure), or that is not its gRPC port',
};

const cutOff =
  'the connection ended during the TLS handshake: the other end is shutting down, or is not a Herald member';
const unanswered: ByFailure<string> = { 'cut-off': cutOff, reset: cutOff, closed: cutOff };

/** Explains the error text `reason`; undefined if it is not about TLS. */
export function tlsFailureOf(reason: string): TlsFailure | undefined {
  const code = failureIn(reason);
  const explanation = answered[code] ?? unanswered[code];
  if (explanation === undefined) return undefined;
  return { code, explanation, isAnswered: code in answered };
}

/** Whether the other end has sent an alert about our certificate. */
export function refusesOurCertificate(code: ConnectionFailure): boolean {
  return code === 'no-certificate' || code === 'ours-expired' || code === 'certificate-refused';
}

const ofCertificates: readonly ConnectionFailure[] = [
  'foreign-ca',
  'expired',
  'not-yet-valid',
  'no-server-auth',
  'wrong-name',
  'wrong-identity',
  'other-certificate',
  'ended',
];

/** Whether a certificate of either end may be the cause. A member that refuses one only ends the connection. */
export function concernsCertificates(code: ConnectionFailure): boolean {
  return refusesOurCertificate(code) || ofCertificates.includes(code);
}

/** A process accepted the connection, and closed it before any handshake had ended. */
const dropped: readonly ConnectionFailure[] = [
  'cut-off',
  'reset',
  'other-reset',
  'closed',
  'broken',
];

const ofProtocols: readonly ConnectionFailure[] = [
  'wrong-port',
  'unimplemented',
  'not-grpc',
  'not-http2',
  'not-tls',
  'old-tls',
  'handshake-refused',
];

/**
 * How much a failure tells its reader. A mismatch of keys or protocols needs a correction, and a dropped connection
 * shows at least that a process runs. An address where nobody answers tells least, because healthy clusters have those
 * too.
 */
export function weightOf(code: ConnectionFailure): number {
  if (concernsCertificates(code) || ofProtocols.includes(code)) return 2;
  return dropped.includes(code) ? 1 : 0;
}

/**
 * A sentence to append if a member's limit of connections can be the cause, and otherwise nothing. Such a member closes
 * a connection at once, like one that shuts down. So the limit is not the cause if a TLS handshake has ended.
 */
export function limitAdviceFor(code: ConnectionFailure, hasTls: boolean): string {
  return dropped.includes(code) || (code === 'ended' && !hasTls)
    ? '. A member also closes new connections at its limit (--connections-per-address-max): ' +
        'if its log shows that, look for clients that are never closed'
    : '';
}
