/** The one error class of this package. */

export type TestbedErrorCode =
  /** A value that the user gave cannot be used. */
  | 'bad-input'
  /** This machine lacks something; the message says how to get it. */
  | 'unavailable'
  /** A time limit has passed. */
  | 'timeout'
  /** A program, or something that was asked of it, failed. */
  | 'failed';

export class TestbedError extends Error {
  override readonly name = 'TestbedError';
  readonly code: TestbedErrorCode;

  constructor(code: TestbedErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
