/**
 * Makes the objects that Herald returns work with `JSON.stringify`, which throws on a bigint.
 * Epochs become decimal strings. The objects stay plain and `toJSON` is not enumerable, so that
 * `deepStrictEqual` and `structuredClone` do not see it.
 */

/**
 * A `toJSON` method that returns the object's own fields. Each bigint becomes a decimal string,
 * unless the program has defined `BigInt.prototype.toJSON`.
 */
export function fieldsToJson(this: object): Record<string, unknown> {
  const fields = Object.entries(this).filter(([, value]) => typeof value !== 'function');
  if ('toJSON' in BigInt.prototype) return Object.fromEntries(fields);
  return Object.fromEntries(
    fields.map(([key, value]) => [key, typeof value === 'bigint' ? String(value) : value]),
  );
}

const toJsonDescriptor = { value: fieldsToJson, writable: true, configurable: true };

/** Gives `toJSON` to each object in `value` that holds a bigint. `value` must have no cycles. */
export function withJson<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  for (const part of Object.values(value)) {
    if (typeof part !== 'bigint') withJson(part);
    else if (!('toJSON' in value)) Reflect.defineProperty(value, 'toJSON', toJsonDescriptor);
  }
  return value;
}
