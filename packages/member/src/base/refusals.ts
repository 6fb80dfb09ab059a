/** gRPC errors for calls that a member cannot serve right now. The caller can retry later, or try another member. */
import { status, type ServerErrorResponse } from '@grpc/grpc-js';

export const stoppingError = serverError(status.UNAVAILABLE, 'this member is stopping');

export function tooManyError(what: string, countMax: number): ServerErrorResponse {
  const details = `this member serves ${String(countMax)} ${what} already; ask another one`;
  return serverError(status.RESOURCE_EXHAUSTED, details);
}

export function serverError(code: status, details: string): ServerErrorResponse {
  return Object.assign(new Error(details), { code, details });
}
