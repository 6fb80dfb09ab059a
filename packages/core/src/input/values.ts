/**
 * What people hand in: options of programs without a compiler, values out of JSON, YAML and the environment. Decides which
 * forms of a value are taken: those that have one meaning. All others are refused with the field, the rule and what was
 * given. `null` and `false` count as not given, since programs write `isWanted && value`.
 */
import { describeGiven, InvalidValueError } from '../errors.ts';

/** Reads the value of `field`. */
export type Take<Value> = (value: unknown, field: string) => Value;

/** @throws InvalidValueError that tells what was given. */
export function refuse(field: string, rule: string, given: unknown): never {
  throw new InvalidValueError(field, `${rule}, got ${describeGiven(given)}`);
}

/** Undefined when nothing was given. */
export function ifGiven<Given, Value>(
  value: Given,
  field: string,
  take: (value: NonNullable<Given>, field: string) => Value,
): Value | undefined {
  const isGiven = value !== undefined && value !== null && value !== false;
  return isGiven ? take(value, field) : undefined;
}

/** The same of a function or an object. Here an empty text and 0 also come from `isWanted && value`. */
export function ifAny<Given, Value>(
  value: Given,
  field: string,
  take: (value: NonNullable<Given>, field: string) => Value,
): Value | undefined {
  return value ? take(value, field) : undefined;
}

/**
 * A text. Numbers, and true and false, count as theirs: YAML makes them of `8080` and `yes`. So does an object that has one, such
 * as a URL, a date or a list.
 */
export function takeText(value: unknown, field: string): string {
  if (typeof value === 'string') return value;
  const isPlain = ['bigint', 'boolean', 'number'].includes(typeof value);
  return isPlain || hasText(value) ? String(value) : refuse(field, 'must be text', value);
}

function hasText(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const toString: unknown = Reflect.get(value, 'toString');
  return typeof toString === 'function' && toString !== Object.prototype.toString;
}

/** A text that is not empty. */
export function takeFilledText(value: unknown, field: string): string {
  const text = takeText(value, field);
  if (text === '') throw new InvalidValueError(field, 'must not be empty');
  return text;
}

/** A name, by its parsing constructor, such as `parseNodeId`. */
export function takeName<Name>(
  value: unknown,
  field: string,
  parse: (text: string, field: string) => Name,
): Name {
  return parse(takeText(value, field), field);
}

export interface NumberRange {
  /** Default: 0. */
  readonly min?: number;
  /** Default: any. */
  readonly max?: number;
}

/** A number, such as a time. Also as text; and false, as programs write it for none. */
export function takeNumber(value: unknown, field: string, range: NumberRange = {}): number {
  const isOther = typeof value === 'string' || typeof value === 'bigint' || value === false;
  const number = isOther ? Number(value) : value;
  return isWithin(number, range)
    ? number
    : refuse(field, `must be a number ${describeRange(range)}`, value);
}

/** A whole number, or its digits as text. */
export function takeWholeNumber(value: unknown, field: string, range: NumberRange = {}): number {
  const isOther =
    typeof value === 'string' ? /^[0-9]{1,16}$/.test(value) : typeof value === 'bigint';
  const number = isOther ? Number(value) : value;
  if (isWithin(number, range) && Number.isInteger(number)) return number;
  return refuse(field, `must be a whole number ${describeRange(range)}`, value);
}

function isWithin(value: unknown, { min = 0, max = Infinity }: NumberRange): value is number {
  return typeof value === 'number' && value >= min && value <= max;
}

function describeRange({ min = 0, max = Infinity }: NumberRange): string {
  return max >= Number.MAX_SAFE_INTEGER ? `of ${min} or more` : `from ${min} to ${max}`;
}

const isYesByWord: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'on', 'yes', '1'].map((word) => [word, true] as const),
  ...['false', 'off', 'no', '0', ''].map((word) => [word, false] as const),
]);

/** Yes or no. As a text it is one of these words: to JavaScript, `'false'` is as good as true. Else as JavaScript takes it. */
export function takeYesNo(value: unknown, field: string): boolean {
  if (typeof value !== 'string') return Boolean(value);
  return isYesByWord.get(value.toLowerCase()) ?? refuse(field, 'must be true or false', value);
}

export function takeOneOf<const Word extends string>(
  value: unknown,
  field: string,
  words: readonly Word[],
): Word {
  const known = words.find((word) => word === value);
  return known ?? refuse(field, `must be one of ${words.join(', ')}`, value);
}

/** Only whether it is one: what it takes and gives is the caller's to know. */
export function takeFunction<Given>(value: Given, field: string): NonNullable<Given> {
  return typeof value === 'function' ? value : refuse(field, 'must be a function', value);
}

/** An object that can do what is asked of it, such as a logger. `what` completes "must be …". */
export function takeObject<Given>(
  value: Given,
  field: string,
  what = 'an object',
  methods: readonly string[] = [],
): NonNullable<Given> {
  const members = (typeof value === 'object' && value !== null ? value : undefined) as
    Readonly<Record<string, unknown>> | undefined;
  const isMeant = members && methods.every((name) => typeof members[name] === 'function');
  return isMeant ? (value as NonNullable<Given>) : refuse(field, `must be ${what}`, value);
}

/** Several values: a list or a set, one value alone, or a text with commas between them. */
export function takeList<Item>(
  value: unknown,
  field: string,
  takeItem: Take<Item>,
  { min = 0, max = Infinity }: NumberRange = {},
): readonly Item[] {
  const isList = typeof value === 'object' && value !== null && Symbol.iterator in value;
  const given = isList ? [...(value as Iterable<unknown>)] : [value];
  const items = given.flatMap<unknown>((item) =>
    typeof item === 'string' ? splitAtCommas(item) : [item],
  );
  if (items.length < min || items.length > max) {
    const range =
      max === Infinity ? `${min} or more` : min === 0 ? `at most ${max}` : `${min} to ${max}`;
    throw new InvalidValueError(field, `must have ${range} entries, got ${items.length}`);
  }
  const isOne = !isList && items.length === 1;
  return items.map((item, index) => takeItem(item, isOne ? field : `${field}[${index}]`));
}

/** The values in a text, without spaces around them. What holds no value is one, for others to refuse. */
export function splitAtCommas(text: string): readonly string[] {
  if (!text.includes(',')) return [text];
  const values = text.split(',').map((part) => part.trim());
  const filled = values.filter((part) => part !== '');
  return filled.length === 0 ? [text] : filled;
}

/** Texts by their names; see `takeText`. A name without a value is left out. */
export function takeTexts(value: unknown, field: string): Readonly<Record<string, string>> {
  if (!value) return {};
  const isOne = typeof value === 'object' && !Array.isArray(value);
  if (!isOne) return refuse(field, "must be an object of texts such as { zone: 'eu-1' }", value);
  const given: readonly (readonly [unknown, unknown])[] =
    value instanceof Map ? [...(value as Map<unknown, unknown>)] : Object.entries(value);
  return Object.fromEntries(
    given
      .filter(([, text]) => text !== undefined && text !== null)
      .map(([name, text]) => [String(name), takeText(text, `${field}.${String(name)}`)]),
  );
}
