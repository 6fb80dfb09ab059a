/**
 * Warns about unknown options. They are not refused, because existing programs that pass them must
 * keep working.
 */
import { InvalidValueError, nearestName, type Warn } from '@herald/core';

/**
 * The names of all options. This is an object and not a list, so that the compiler reports a
 * missing name.
 */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/**
 * @param warn Default: a process warning, once for each name.
 * @returns The given options. `null` counts as no options, so the caller can read any field.
 */
export type OptionCheck = <Given>(given: Given, warn?: Warn) => NonNullable<Given>;

/**
 * The most warnings for one function. A limit is needed because option names can come from data, so
 * their number is unbounded.
 */
const warningsMax = 32;

/** The elector and the client have different names for the members that they contact first. */
const synonyms = new Map([
  ['join', 'seeds'],
  ['seeds', 'join'],
]);

/** @param owner The function or the option that takes these options, such as `createClient` or `etcd`. */
export function optionCheck<Options>(owner: string, known: OptionNames<Options>): OptionCheck {
  const warned = new Set<string>();
  const warnOfUnknown = (given: unknown, warn: Warn | undefined): void => {
    if (typeof given !== 'object' || given === null || Array.isArray(given)) return;
    for (const name of Object.keys(given)) {
      if (Object.hasOwn(known, name) || Reflect.get(given, name) === undefined) continue;
      if (warn !== undefined) warn(owner, describe(name, Object.keys(known)));
      else if (!warned.has(name) && warned.size < warningsMax) {
        warned.add(name);
        process.emitWarning(`${owner}: ${describe(name, Object.keys(known))}`, 'HeraldWarning');
      }
    }
  };
  return <Given>(given: Given, warn?: Warn) => {
    warnOfUnknown(given, warn);
    return given ?? ({} as NonNullable<Given>);
  };
}

/**
 * A program that lacks a required option usually ends before a warning is printed, so the error has
 * to name the option that was given in its place.
 *
 * @throws InvalidValueError
 */
export function refuseMisnamed(given: object, required: string, misnomer: string): void {
  if (Reflect.get(given, required) !== undefined || Reflect.get(given, misnomer) === undefined)
    return;
  const rule = `must be given, and the option "${misnomer}" is unknown. Did you mean ${required}?`;
  throw new InvalidValueError(required, rule);
}

function describe(name: string, known: readonly string[]): string {
  const nearest = nearestOption(name, known);
  const hint =
    nearest === undefined ? `The options are ${known.join(', ')}` : `Did you mean ${nearest}?`;
  return `the option ${JSON.stringify(name.slice(0, 64))} is unknown, and is ignored. ${hint}`;
}

/**
 * Finds the known option that the user probably meant. It allows for typos, the wrong case, and a
 * unit suffix that is missing or different.
 */
function nearestOption(name: string, known: readonly string[]): string | undefined {
  const stemOf = (each: string): string =>
    each
      .toLowerCase()
      .replace(/[-_]/g, '')
      .replace(/(?<=.)(ms|millis|seconds|secs?)$/, '');
  const byStem = new Map(known.map((each) => [stemOf(each), each]));
  const stem = stemOf(name.slice(0, 64));
  const stems = [...byStem.keys()];
  const containing = stem.length < 3 ? undefined : stems.find((each) => each.includes(stem));
  return byStem.get(nearestName(stem, stems) ?? containing ?? synonyms.get(stem) ?? '');
}
