/**
 * The one error of this package: a value from the outside world broke a rule of the domain.
 * Our own mistakes are assertions (`assert.ts`), never this.
 */
export class InvalidValueError extends Error {
  static {
    brandErrors(this, 'InvalidValueError', ['field', 'rule']);
  }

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

/**
 * Makes `instanceof kind` true for the errors of every copy of Herald in a process. Subclasses keep the usual test.
 *
 * @param name The `name` of its errors.
 * @param fields With `name`, these identify the errors of releases that had no brand.
 */
export function brandErrors(
  kind: { readonly prototype: Error },
  name: string,
  fields: readonly string[],
): void {
  const brand = Symbol.for(`herald.${name}`);
  Object.defineProperty(kind.prototype, brand, { value: true });
  Object.defineProperty(kind, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== kind) return Function.prototype[Symbol.hasInstance].call(this, value);
      if (typeof value !== 'object' || value === null) return false;
      if (brand in value) return true;
      return 'name' in value && value.name === name && fields.every((field) => field in value);
    },
  });
}
