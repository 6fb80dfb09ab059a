/**
 * Reads what was thrown by its fields. `instanceof` fails for errors of another realm (Jest runs tests in one)
 * and of another copy of a package.
 */

export type Fields = Readonly<Record<PropertyKey, unknown>>;

/** The fields of `value`; none unless it is an object. */
export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

/** `fetch` wraps the socket's error once, libraries and programs once more each. Also ends a cycle. */
const causesMax = 8;

/** `thrown` and its causes, outermost first. */
export function causesOf(thrown: unknown): Fields[] {
  const chain: Fields[] = [];
  let next = thrown;
  while (typeof next === 'object' && next !== null && chain.length < causesMax) {
    chain.push(fieldsOf(next));
    next = fieldsOf(next)['cause'];
  }
  return chain;
}

/**
 * Makes `instanceof kind` true for the instances of every copy of this package. Subclasses keep the usual test.
 *
 * @param isUnbranded Recognises the instances of releases that had no brand.
 */
export function brand(
  kind: { readonly prototype: object },
  name: string,
  isUnbranded: (value: Fields) => boolean,
): void {
  const mark = Symbol.for(`herald.${name}`);
  Object.defineProperty(kind.prototype, mark, { value: true });
  Object.defineProperty(kind, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== kind) return Function.prototype[Symbol.hasInstance].call(this, value);
      const fields = fieldsOf(value);
      return mark in fields || (fields['name'] === name && isUnbranded(fields));
    },
  });
}
