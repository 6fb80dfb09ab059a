/**
 * Values that were decoded a moment ago, found again by their bytes. A member is shown the same record
 * or state by several links: it is read and checked once. Decides how many are kept; what breaks a rule
 * never gets in.
 */
import { asBuffer } from './proto.ts';

export class RecentlyDecoded<Value> {
  readonly #countMax: number;
  /** By the bytes. When the newer half is full, it replaces the older one: to delete single entries costs far more. */
  #newer = new Map<string, Value>();
  #older = new Map<string, Value>();

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** What these bytes were decoded to, if `fits` accepts it. Otherwise what `decode` makes of them. */
  get(bytes: Uint8Array, decode: () => Value, fits?: (known: Value) => boolean): Value {
    // One character a byte: as exact as the bytes themselves, and quick to hash and compare.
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
