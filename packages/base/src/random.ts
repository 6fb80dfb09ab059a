/** Randomness is passed as an argument, so that the simulator and tests can use a seeded generator. */

/** A source of uniformly distributed numbers in [0, 1). */
export type Random = () => number;

/** A random element, or undefined if the list is empty. */
export function pickOne<T>(items: readonly T[], random: Random): T | undefined {
  return items[Math.floor(random() * items.length)];
}

/** Up to `count` different elements in random order, and none if `count` is below one. */
export function pickSome<T>(items: readonly T[], count: number, random: Random): T[] {
  return pickSomeInPlace(items.slice(), count, random);
}

/**
 * Up to `count` different elements in random order, as from `pickSome`. This function reorders
 * `pool` (partial Fisher–Yates), so it costs only `count` steps.
 */
export function pickSomeInPlace<T>(pool: T[], count: number, random: Random): T[] {
  const taken = Math.max(0, Math.min(count, pool.length));
  for (let index = 0; index < taken; index++) {
    const other = index + Math.floor(random() * (pool.length - index));
    const swap = pool[index] as T;
    pool[index] = pool[other] as T;
    pool[other] = swap;
  }
  return pool.slice(0, taken);
}

/** Adds uniform random jitter to `value`. A `share` of 0.2 means ±20 %. */
export function jittered(value: number, share: number, random: Random): number {
  return value * (1 - share + 2 * share * random());
}
