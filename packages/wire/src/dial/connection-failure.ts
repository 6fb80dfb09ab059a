/**
 * Gives a failed call a code to decide on. grpc-js and OpenSSL report most causes only as text. That text is read from the
 * innermost cause, so Herald's own messages around it can be reworded freely.
 */
import { messageOf } from '@herald/core';
import { localFailures, systemErrorIn, wrongPort } from './plain-reason.ts';
import { tlsFailureOf, type TlsFailureCode } from './tls-failure.ts';

/** `local` is a fault of this machine. With `certificate-refused`, the other end has sent an alert about ours. */
export type ConnectionFailure =
  | 'local'
  | 'unknown-host'
  | 'refused'
  | 'no-route'
  | 'wrong-port'
  | 'certificate-refused'
  | 'no-server-auth'
  | TlsFailureCode;

const patterns: readonly (readonly [ConnectionFailure, RegExp])[] = [
  ['unknown-host', /Name resolution failed|ENOTFOUND|EAI_AGAIN/],
  ['refused', /ECONNREFUSED/],
  ['no-route', /E(?:HOST|NET)UNREACH/],
  ['wrong-port', wrongPort],
  ['no-server-auth', /(?:unsupported|unsuitable) certificate purpose/],
  [
    'certificate-refused',
    /alert (?:certificate required|unknown ca|certificate expired|bad certificate)/,
  ],
];

const causesMax = 8;

function originalText(error: unknown, depth = 0): string {
  const cause = error instanceof Error && depth < causesMax ? error.cause : undefined;
  return cause === undefined ? messageOf(error) : originalText(cause, depth + 1);
}

/** Undefined for a time-out, and for an error that the other end has sent as its answer. */
export function connectionFailureOf(error: unknown): ConnectionFailure | undefined {
  const text = originalText(error);
  if ((systemErrorIn(text) ?? '') in localFailures) return 'local';
  return patterns.find(([, pattern]) => pattern.test(text))?.[0] ?? tlsFailureOf(text)?.code;
}

/** Whether the other end lacks the method. */
export function isUnimplemented(error: unknown): boolean {
  return originalText(error).includes('UNIMPLEMENTED');
}

/** An elector's answer until it has read etcd. Commands of other versions look for this text, so it must not change. */
export const electorIsStarting = 'this elector is starting';

export function isElectorStarting(error: unknown): boolean {
  return originalText(error).includes(electorIsStarting);
}
