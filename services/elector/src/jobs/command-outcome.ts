/** How the command of `herald run` or `herald once` tells its job more than that it has ended. */

/** Thrown for an exit code other than 0. The command has written its own errors, so the stack is of no use. */
export class CommandFailed extends Error {}

/** Returned by a run that is ok, but of which its record should say something. */
export class RunRemark {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}
