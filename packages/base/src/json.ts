/** `JSON.stringify` throws on a bigint, and many readers round numbers above 2^53. So epochs become decimal strings. */

function bigintAsText(value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}

/** @param replace Applied to each part first. */
export function toJson(value: unknown, replace = (part: unknown): unknown => part): string {
  return JSON.stringify(value, (_key, part: unknown) => bigintAsText(replace(part)));
}

/**
 * A `toJSON` method that returns the object's own fields. Each bigint becomes a decimal string,
 * unless the program has defined `BigInt.prototype.toJSON`.
 */
export function fieldsToJson(this: object): Record<string, unknown> {
  const fields = Object.entries(this).filter(([, value]) => typeof value !== 'function');
  if ('toJSON' in BigInt.prototype) return Object.fromEntries(fields);
  return Object.fromEntries(fields.map(([key, value]) => [key, bigintAsText(value)]));
}

const toJsonDescriptor = { value: fieldsToJson, writable: true, configurable: true };

/**
 * Gives `toJSON` to each object in `value` that holds a bigint. It is not enumerable, so that `deepStrictEqual` and
 * `structuredClone` do not see it. `value` must have no cycles.
 */
export function withJson<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  for (const part of Object.values(value)) {
    if (typeof part !== 'bigint') withJson(part);
    else if (!('toJSON' in value)) Reflect.defineProperty(value, 'toJSON', toJsonDescriptor);
  }
  return value;
}
