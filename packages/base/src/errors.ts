/** `InvalidValueError`, and helpers for the error classes of all Herald packages. */
import { withoutCredentials } from './credentials.ts';
import { tryRead } from './thrown.ts';

/**
 * The only error class of this package: a value from outside is invalid. Herald's own bugs throw
 * assertions instead (`assert.ts`).
 */
export class InvalidValueError extends Error {
  static {
    brandErrors(this, 'InvalidValueError');
  }

  readonly code = 'INVALID_VALUE';
  /** The name of the option, or the glossary's term for the value, such as `node id`. */
  readonly field: string;
  /** The message without the name of the field. */
  readonly rule: string;
  /** @internal Whether the same value may be valid later, because the rule concerns the state of the machine. */
  readonly mayPass: boolean;

  constructor(field: string, rule: string, mayPass = false) {
    super(`${field}: ${rule}`);
    this.name = 'InvalidValueError';
    this.field = field;
    this.rule = rule;
    this.mayPass = mayPass;
  }
}

/** @throws InvalidValueError whose message includes the given value. */
export function refuse(field: string, rule: string, given: unknown): never {
  throw new InvalidValueError(field, `${rule}, got ${describeGiven(given)}`);
}

const charactersShownMax = 60;

/**
 * Formats a rejected value for the `, got …` part of a message. Whatever precedes an `@` may be a password, even in a
 * broken URL.
 */
export function describeGiven(value: unknown): string {
  if (typeof value === 'string') {
    const redacted = withoutCredentials(value).replace(/^(\w+:\/\/)?[^]+@/, '$1…@');
    const isLong = redacted.length > charactersShownMax;
    return JSON.stringify(isLong ? `${redacted.slice(0, charactersShownMax)}…` : redacted);
  }
  if (typeof value === 'function') return 'a function';
  if (typeof value !== 'object' || value === null) return String(value);
  return typeof Reflect.get(value, 'then') === 'function' ? 'a promise: await it' : 'an object';
}

/**
 * Makes `instanceof kind` work even if several copies of Herald are loaded in one process. For subclasses of
 * `kind`, `instanceof` still checks the prototype chain.
 *
 * @param name The `name` property of the errors of this class.
 */
export function brandErrors(kind: { readonly prototype: Error }, name: string): void {
  const brand = Symbol.for(`herald.${name}`);
  Object.defineProperty(kind.prototype, brand, { value: true });
  Object.defineProperty(kind, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== kind) return Function.prototype[Symbol.hasInstance].call(this, value);
      if (typeof value !== 'object' || value === null) return false;
      return tryRead(() => brand in value) === true;
    },
  });
}
