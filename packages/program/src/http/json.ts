import { visibleJson } from '@herald/core';

/**
 * Writes JSON with epochs and sequences as decimal strings, because numbers in JavaScript and many
 * other readers are exact only up to 2^53.
 */
export function toJson(value: unknown): string {
  const json = JSON.stringify(value, (_key, each: unknown) =>
    typeof each === 'bigint' ? each.toString() : each,
  );
  return visibleJson(json);
}
