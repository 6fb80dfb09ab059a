/** A promise of `docs/SPEC.md` that did not hold, or a bound that was broken. */

export type PromiseCode =
  | 'P1'
  | 'P2'
  | 'P3'
  | 'P4'
  | 'P5'
  | 'P13'
  | 'P14'
  | 'P15'
  | 'P11'
  | 'P12'
  | 'BOUND'
  | 'INVENTED'
  | 'DISAGREE'
  | 'STUCK';

export class BrokenPromise extends Error {
  readonly code: PromiseCode;

  constructor(code: PromiseCode, message: string) {
    super(message);
    this.name = 'BrokenPromise';
    this.code = code;
  }
}

/** Describes why a run failed. An error other than a broken promise includes its stack. */
export function describeBreak(broken: Error): string {
  if (broken instanceof BrokenPromise) return `${broken.code}: ${broken.message}`;
  return broken.stack ?? broken.message;
}
