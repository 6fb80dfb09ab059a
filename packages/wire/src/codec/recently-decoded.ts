/**
 * A bounded cache of recently decoded values, keyed by their bytes. A member receives the same
 * record or state over several links, but decodes and validates it only once. Invalid values are
 * never cached.
 */
import { asBuffer } from './proto.ts';

export class RecentlyDecoded<Value> {
  readonly #countMax: number;
  /**
   * The cache has two halves. When the newer one is full it replaces the older one, which is far
   * cheaper than deleting single entries.
   */
  #newer = new Map<string, Value>();
  #older = new Map<string, Value>();

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /**
   * Returns the cached value for these bytes if `fits` accepts it, and otherwise calls `decode`.
   */
  get(bytes: Uint8Array, decode: () => Value, fits?: (known: Value) => boolean): Value {
    // One character per byte gives an exact key that is quick to hash and compare.
    const key = asBuffer(bytes).toString('latin1');
    const known = this.#newer.get(key) ?? this.#older.get(key);
    if (known !== undefined && fits?.(known) !== false) return known;
    const value = decode();
    if (this.#newer.size >= this.#countMax / 2) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    this.#newer.set(key, value);
    return value;
  }
}
