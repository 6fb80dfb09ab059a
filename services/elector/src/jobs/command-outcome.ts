/** Lets the command of `herald run` or `herald once` report details of its outcome to the job. */

/** Thrown for an exit code other than 0. The command has written its own errors, so the stack is of no use. */
export class CommandFailed extends Error {}

/** Returned by a successful run whose record should carry a remark. */
export class RunRemark {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}
