/** Lets the command of `herald run` or `herald once` report details of its outcome to the job. */

/**
 * Thrown if the command exits with a code other than 0. It needs no stack, because the command has
 * printed its own errors.
 */
export class CommandFailed extends Error {}

/** Returned by a successful run whose record should carry a remark. */
export class RunRemark {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}
