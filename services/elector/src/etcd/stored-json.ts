/**
 * Reads the small JSON values that electors keep in etcd and on disk. Other programs may have written them, so each
 * field is checked. A schema library could do this too, but every program that embeds an elector would have to load it
 * just for these values.
 */
import { isText } from './bytes.ts';

/** @throws Error unless `text` is a JSON object */
export function readFields(text: string): Readonly<Record<string, unknown>> {
  if (!isText(text)) throw new Error('must be UTF-8');
  // Drop `__proto__`. No field has that name, and it is special in JavaScript objects.
  const value: unknown = JSON.parse(text, (name, field: unknown) =>
    name === '__proto__' ? undefined : field,
  );
  return fieldsIn(value);
}

/** @throws Error unless `value` is a JSON object */
export function fieldsIn(value: unknown): Readonly<Record<string, unknown>> {
  if (isPlainObject(value)) return value;
  throw new Error('must be a JSON object');
}

/** @throws Error unless `value` is a string that matches `pattern` */
export function textIn(value: unknown, pattern?: RegExp): string {
  if (typeof value === 'string' && pattern?.test(value) !== false) return value;
  throw new Error(`must be text${pattern ? ` that matches ${String(pattern)}` : ''}`);
}

/** @throws Error unless `value` is an integer from `min` to `max` */
export function wholeNumberIn(value: unknown, min: number, max = Infinity): number {
  if (Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max) {
    return Number(value);
  }
  throw new Error(`must be a whole number from ${min} to ${max}`);
}

/** @throws Error unless all fields of `value` are strings */
export function textsIn(value: unknown): Readonly<Record<string, string>> {
  for (const text of Object.values(fieldsIn(value))) textIn(text);
  return value as Readonly<Record<string, string>>;
}

const secondsLength = '2026-01-31T00:00:00'.length;

/** @throws Error unless `value` is a point in time as `Date.toISOString` writes it, with or without milliseconds */
export function timeIn(value: unknown): number {
  const text = textIn(value, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z$/);
  const time = new Date(text);
  // `Date` would silently read 30 February as 2 March.
  if (time.toISOString().slice(0, secondsLength) === text.slice(0, secondsLength)) {
    return time.getTime();
  }
  throw new Error('must be a day and a time of day that exist');
}

/** Whether `value` is an object that is not iterable, so not an array or a set. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !(Symbol.iterator in value);
}

/** Holds the fields that a later version has added to a value, so that they are written back with it. */
export interface Extensible {
  readonly laterFields?: Readonly<Record<string, unknown>>;
}

export function asLaterFields(laterFields: Readonly<Record<string, unknown>>): Extensible {
  return Object.keys(laterFields).length === 0 ? {} : { laterFields };
}
