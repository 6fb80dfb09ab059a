/** A fault that `herald status` reports, and what to do about it. */
export interface Problem {
  readonly problem: string;
  readonly remedy: string;
}

/** A fact that is worth knowing, but does not change the exit code. */
export interface Note {
  /** A warning keeps the command from printing "All is well." */
  readonly severity: 'warning' | 'info';
  /** What was seen, and then what to do about it. */
  readonly text: string;
  /** The code of the condition, if the note is about one. */
  readonly code?: string;
}
