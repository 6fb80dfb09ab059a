/** The error class of this package. */

type MemberErrorCode =
  /** The listening address is taken. */
  | 'ADDRESS_IN_USE'
  /** The listening address cannot be used: it is not one of this machine, or permission is missing. */
  | 'LISTEN_FAILED'
  /** The member's certificate is for another cluster, role or node id. */
  | 'WRONG_CERTIFICATE'
  /** Too many `convergence()` queries, for different elections, are running or have just ended. */
  | 'TOO_MANY_COUNTS'
  /** The member is stopping or has stopped. */
  | 'CLOSED';

export class MemberError extends Error {
  readonly code: MemberErrorCode;

  constructor(code: MemberErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'MemberError';
    this.code = code;
  }
}
