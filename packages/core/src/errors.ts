/**
 * The one error of this package: a value from the outside world broke a rule of the domain.
 * Our own mistakes are assertions (`assert.ts`), never this.
 */
export class InvalidValueError extends Error {
  readonly code = 'INVALID_VALUE';
  /** What the value was meant to be, in the words of the glossary, e.g. `node id`; or the option's name. */
  readonly field: string;
  /** What is wrong, without the field. */
  readonly rule: string;

  constructor(field: string, rule: string) {
    super(`${field}: ${rule}`);
    this.name = 'InvalidValueError';
    this.field = field;
    this.rule = rule;
  }
}

const charactersShownMax = 60;

/** A value that was refused, for the end of a message: `, got …`. Without passwords in URLs. */
export function describeGiven(value: unknown): string {
  if (typeof value === 'string') {
    const redacted = value.replace(/\/\/[^/\s]*@/, '//…@');
    const isLong = redacted.length > charactersShownMax;
    return JSON.stringify(isLong ? `${redacted.slice(0, charactersShownMax)}…` : redacted);
  }
  if (typeof value === 'function') return 'a function';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}

/** What went wrong, whatever was thrown. */
export function messageOf(thrown: unknown): string {
  // Not `instanceof Error`, which fails for errors of another realm, such as Node's own under Jest.
  const hasMessage = typeof thrown === 'object' && thrown !== null && 'message' in thrown;
  return hasMessage && typeof thrown.message === 'string' ? thrown.message : String(thrown);
}
