/** What a finding is about. If it has `members`, it concerns a leader only if that leader is one of them. */
export interface Subject {
  readonly elections?: readonly string[];
  readonly members?: readonly string[];
}

/** A fault that `herald status` reports, and what to do about it. */
export interface Problem extends Subject {
  readonly problem: string;
  readonly remedy: string;
  /** The code of the condition, if a member has reported this fault. */
  readonly code?: string;
}

/** A fact that is worth knowing, but does not change the exit code. */
export interface Note extends Subject {
  /** A warning keeps the command from printing "All is well." */
  readonly severity: 'warning' | 'info';
  /** What was seen, and then what to do about it. */
  readonly text: string;
  readonly code?: string;
}
