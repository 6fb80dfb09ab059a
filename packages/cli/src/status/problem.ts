/** A fault that `herald status` reports, and what to do about it. */
export interface Problem {
  readonly problem: string;
  readonly remedy: string;
}
