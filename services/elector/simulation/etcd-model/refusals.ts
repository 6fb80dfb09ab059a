/** etcd's refusals as gRPC words them. The text must be exact, because `etcd-errors.ts` classifies errors by it. */

const refusals = {
  emptyKey: [3, 'INVALID_ARGUMENT', 'key is not provided'],
  keyNotFound: [3, 'INVALID_ARGUMENT', 'key not found'],
  leaseProvided: [3, 'INVALID_ARGUMENT', 'lease is provided'],
  tooManyOperations: [3, 'INVALID_ARGUMENT', 'too many operations in txn request'],
  duplicateKey: [3, 'INVALID_ARGUMENT', 'duplicate key given in txn request'],
  compacted: [11, 'OUT_OF_RANGE', 'mvcc: required revision has been compacted'],
  futureRevision: [11, 'OUT_OF_RANGE', 'mvcc: required revision is a future revision'],
  leaseNotFound: [5, 'NOT_FOUND', 'requested lease not found'],
  leaseExists: [9, 'FAILED_PRECONDITION', 'lease already exists'],
  authenticationOff: [9, 'FAILED_PRECONDITION', 'authentication is not enabled'],
  wrongPassword: [3, 'INVALID_ARGUMENT', 'authentication failed, invalid user ID or password'],
  noUser: [3, 'INVALID_ARGUMENT', 'user name is empty'],
  invalidToken: [16, 'UNAUTHENTICATED', 'invalid auth token'],
  permissionDenied: [7, 'PERMISSION_DENIED', 'permission denied'],
} as const;

export type Refusal = keyof typeof refusals;

export function refusal(kind: Refusal): Error {
  const [code, status, text] = refusals[kind];
  return new Error(`${code} ${status}: etcdserver: ${text}`);
}

/** A watch is refused inside its stream, so the reason is worded by Go's gRPC: `code = InvalidArgument`. */
export function cancelReason(kind: Refusal): string {
  const [, status, text] = refusals[kind];
  const code = status
    .toLowerCase()
    .replace(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase());
  return `rpc error: code = ${code} desc = etcdserver: ${text}`;
}
